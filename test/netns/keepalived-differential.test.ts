/**
 * The import must do what the running keepalived does. Generated configurations are given to both, and the kernel's
 * state and keepalived's own dump must agree with the import. `TEST_SEED` selects other configurations.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { allPrimitives } from '@systole/cib';
import { beforeAll, describe, expect, test } from 'vitest';
import { imported } from '../../packages/takeover/test/import/support.ts';
import { configured } from '../../packages/cli/test/support.ts';
import { targetOf } from '../../packages/ra/checks/perform.ts';
import { checksOf, parseRules } from '../../packages/ra/agents/ipvs/checker/rules.ts';
import { startGuest } from '../lab/guest/guest.ts';
import { needs, skipIf } from '../support/needs.ts';
import { seedOr } from '../support/tier.ts';
import { notHere } from './cluster.ts';
import { Chooser, instances, virtualServers } from './keepalived-differential/generate.ts';
import { configuration as verdicts } from './keepalived-differential/servers.ts';

const missing = needs('/usr/bin/linux.uml', '/usr/sbin/ipvsadm', '/usr/sbin/keepalived').unmet;

const pick = new Chooser(seedOr(1));
const files = {
  table: virtualServers(pick, 120, false),
  checks: virtualServers(pick, 60, true),
  verdicts,
  vrrp: instances(pick, 6),
};

/** The parameters of the imported resources of one agent. */
const parametersOf = (name: keyof typeof files, agent: string): readonly Readonly<Record<string, string>>[] =>
  allPrimitives(configured(imported({ n1: files[name] }).configuration).resources)
    .filter((primitive) => primitive.agent?.type === agent)
    .map(({ id, parameters }) => ({
      id,
      ...Object.fromEntries(parameters.flatMap(({ pairs }) => pairs.map((pair) => [pair.name, pair.value ?? '']))),
    }));

let found: ReadonlyMap<string, unknown> = new Map();
const textOf = (what: string): string => found.get(what) as string;
const linesOf = (what: string): readonly string[] => textOf(what).split('\n').filter(Boolean).toSorted();
const field = (block: string, name: string): string | undefined =>
  new RegExp(`^ +${name} = (.*)`, 'mu').exec(block)?.[1];

/** Omits who added a route, the order of addresses in a subnet, and link-local routes, which appear with a delay. */
const routingOf = (what: string): readonly string[] =>
  linesOf(what)
    .filter((line) => !/fe80:|ff00:/u.test(line))
    .map((line) =>
      line
        .replaceAll(/ (?:proto \S+|scope link|secondary)|\\.*/gu, '')
        .replaceAll(/\s+/gu, ' ')
        .trim(),
    )
    .toSorted();

describe('keepalived and its import', skipIf(notHere, missing), () => {
  beforeAll(async () => {
    const directory = mkdtempSync(join(tmpdir(), 'systole-differential-'));
    using cleanup = new DisposableStack();
    cleanup.defer(() => rmSync(directory, { recursive: true }));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, `${name}.conf`), text);
    const imports = {
      table: parametersOf('table', 'ipvs'),
      verdicts: parametersOf('verdicts', 'ipvs'),
      vrrp: parametersOf('vrrp', 'vip'),
    };
    writeFileSync(join(directory, 'imports.json'), JSON.stringify(imports));
    await using guest = startGuest(['test/netns/guest/keepalived-differential.ts', directory], { seconds: 280 });
    if ((await guest.ended) !== 0) throw new Error(guest.text().slice(-4000));
    found = guest.all;
  }, 300_000);

  test('load the same IPVS table', () => {
    expect(linesOf('table by keepalived').length).toBeGreaterThan(200);
    expect(linesOf('table by Systole')).toEqual(linesOf('table by keepalived'));
    expect(linesOf('table after the stop')).toEqual([]);
  });

  test('check the same ports with the same timing', () => {
    const ms = (block: string, name: string): number => Number.parseInt(field(block, name) ?? '0', 10) / 1000;
    const theirs = textOf('checks dump')
      .split(/^(?= \[.* -> )/mu)
      .slice(1)
      .map((block) => {
        const retries = Number(field(block, 'Retries'));
        const target = field(block, 'Dest')?.replace(/\[(.*)\]:(?:\w+:)?(\d+)/u, '$1 $2');
        const connection = target === undefined ? '' : `${target} ${Number(field(block, 'Timeout')) * 1000}`;
        return `${/\[(.*?)\]/u.exec(block)?.[1]} ${connection} every ${ms(block, 'Delay loop')} warmup ${ms(block, 'Warmup')} down ${retries + 1} retry ${ms(block, 'Delay before retry')}`;
      });
    const ours = parametersOf('checks', 'ipvs')
      .flatMap(({ rules = '' }) => parseRules(rules).services)
      .flatMap((service) =>
        service.servers.flatMap((server) =>
          checksOf(service, server).map((check) => {
            const { host, port } = targetOf(check, server.address);
            const connection = check.kind === 'script' ? '' : `${host} ${port} ${check.timeoutMs}`;
            return `${/ \[?(.*?)\]?:\d+$/u.exec(service.name)?.[1]} ${connection} every ${check.everyMs} warmup ${check.warmUpMs} down ${check.down} retry ${check.down > 1 ? check.retryMs : 0}`;
          }),
        ),
      );
    expect(theirs.length).toBeGreaterThan(50);
    expect(ours.toSorted()).toEqual(theirs.toSorted());
  });

  test('have the same quorum', () => {
    const theirs = [...textOf('checks dump').matchAll(/quorum = (\d+), hysteresis = (\d+)/giu)].map(([, ...numbers]) =>
      numbers.map(Number),
    );
    const ours = parametersOf('checks', 'ipvs').flatMap(({ rules = '' }) => parseRules(rules).services);
    // If all weights are 0, keepalived's quorum is 0 too, and no server gets traffic either way.
    expect(ours.map(({ quorum, hysteresis }) => [quorum, hysteresis])).toEqual(
      theirs.map((pair) => (pair[0] === 0 ? [1, 0] : pair)),
    );
  });

  test('agree on which sloppy servers are healthy', () => {
    expect(linesOf('verdicts by keepalived')).toHaveLength(14);
    expect(linesOf('verdicts by Systole')).toEqual(linesOf('verdicts by keepalived'));
  });

  test('add the same addresses, routes and rules', () => {
    expect(routingOf('vrrp by Systole')).toEqual(routingOf('vrrp by keepalived'));
    expect(routingOf('vrrp after the stop')).toEqual(routingOf('vrrp before the start'));
  });

  test('use the same priorities, tracked scripts and notify scripts', () => {
    const blocks = textOf('vrrp dump').split(/^(?= ?\S)/mu);
    const { configuration } = imported({ n1: files.vrrp });
    const dumped = blocks.filter((block) => block.startsWith(' VRRP Instance = '));
    expect(dumped).toHaveLength(6);
    for (const block of dumped) {
      const name = field(block, 'VRRP Instance') ?? '';
      const script = name.replace('V', 'ok');
      const definition = blocks.find((one) => one.startsWith(` VRRP Script = ${script}\n`)) ?? '';
      const check = parametersOf('vrrp', 'check').find(({ id }) => id === script);
      expect({
        name,
        score: new RegExp(`location ${name}-priority ${name}\\W+rule (\\d+)`, 'u').exec(configuration)?.[1],
        master: parametersOf('vrrp', 'notify').find((one) => one['name'] === name)?.['master'],
        check: check && [check['every'], check['down'], check['up']],
      }).toEqual({
        name,
        score: String(10_000 + 10 * Number(field(block, 'Priority'))),
        master: /Master state transition script = '(.*?)'/u.exec(block)?.[1],
        check: block.includes('Tracked scripts')
          ? [field(definition, 'Interval')?.replace(' sec', 's'), field(definition, 'Fall'), field(definition, 'Rise')]
          : undefined,
      });
    }
  });
});
