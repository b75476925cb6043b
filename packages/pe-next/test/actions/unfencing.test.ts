import { describe, expect, test } from 'vitest';
import { dummy, meta } from '../support/cluster.ts';
import { decided } from '../support/decided.ts';

const device = (parameters: Readonly<Record<string, string>>): string =>
  `<primitive id="disks" class="stonith" type="fence_scsi">${meta('disks', { provides: 'unfencing' })}<instance_attributes id="p">${Object.entries(
    parameters,
  )
    .map(([name, value]) => `<nvpair id="p-${name}" name="${name}" value="${value}"/>`)
    .join('')}</instance_attributes></primitive>`;

const isLetBackFirst = (resources: string): boolean =>
  decided({ nodes: ['a'], options: { 'fencing-enabled': 'true' }, resources }).isBefore('on a', 'monitor data a');

const cluster = (parameters: Readonly<Record<string, string>>, inner = '', attributes: readonly string[] = []) =>
  decided({
    nodes: ['a', 'b'],
    options: { 'fencing-enabled': 'true' },
    resources: device(parameters) + inner,
    attributes,
  }).actions.filter((action) => action.startsWith('on '));

describe('a node is unfenced', () => {
  test('before its devices are probed, unless an unfencing is already recorded', () => {
    expect(cluster({})).toEqual(['on a', 'on b']);
    expect(cluster({}, '', ['a #node-unfenced=1700000000'])).toEqual(['on b']);
  });

  test('only if a device can fence it', () => {
    expect(cluster({ pcmk_host_list: 'A' })).toEqual(['on a']);
    expect(cluster({ pcmk_host_map: 'b:7' })).toEqual(['on b']);
    expect(cluster({ pcmk_host_list: 'a', pcmk_host_check: 'none' })).toEqual(['on a', 'on b']);
  });

  test('before a resource that requires unfencing is probed or started there', () => {
    const data = dummy('data', meta('data', { requires: 'unfencing' }));
    expect(cluster({ pcmk_host_list: 'a' }, data)).toEqual(['on a']);
    expect(isLetBackFirst(device({}) + data)).toBe(true);
  });
});
