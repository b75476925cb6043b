/** The requests and output of the `key` and `net` commands, against a fake daemon. */
import type { KeyReport, NetworkRequest } from '@systole/api';
import { emptyCib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { isKeyLine, tokenKey } from '../../src/commands/cluster/key-file.ts';
import { keyStatus, rotateKey } from '../../src/commands/key.ts';
import { addLink, getValue, removeLink, setValue, updateLink } from '../../src/commands/net.ts';
import { Context } from '../../src/shell/context.ts';
import type { Terminal } from '../../src/shell/terminal.ts';
import { readOptions } from '../../src/shell/options.ts';
import { quietTerminal } from '../support.ts';

const network = {
  links: [0, 2].map((id) => ({ id, mode: 'auto', priority: 0, mtu: 1500 })),
  linkMode: 'passive',
  members: [],
  timing: { heartbeatMs: 50, suspectMs: 350, suspectMaxMs: 2000 },
};
const ring = (primary: number, more: Partial<KeyReport> = {}): KeyReport => ({
  keys: [{ id: primary, print: '00112233' }],
  primary,
  members: [],
  waitingFor: [],
  ...more,
});

function fakeCluster(reports: KeyReport[] = []) {
  const output: string[] = [];
  const asked: (NetworkRequest['change'] | readonly string[])[] = [];
  const terminal: Terminal = {
    ...quietTerminal,
    out: (text: string) => void output.push(text),
    error: (text: string) => void output.push(text),
  };
  const context = new Context(readOptions(['net']).options, terminal, '/nowhere');
  const client = {
    cib: () => Promise.resolve(emptyCib),
    getNetwork: () => Promise.resolve(network),
    previewResilience: () => Promise.resolve({ lowered: [] }),
    changeNetwork: ({ change }: NetworkRequest) => Promise.resolve(void asked.push(change)),
    getKeys: () => Promise.resolve(reports.length > 1 ? reports.shift() : reports[0]),
    rotateKey: ({ without }: { readonly without: readonly string[] }) => {
      asked.push(without);
      return Promise.resolve({ to: 1 });
    },
  };
  Object.defineProperty(context, 'client', { value: client });
  return { context, said: output, asked };
}

describe('net', () => {
  test('adds a link under the lowest free number', async () => {
    const { context, asked } = fakeCluster();
    await addLink(context, ['n1=10.1.0.1', 'n2=fd00::2', 'options', 'priority=20', 'mode=unicast']);
    expect(asked).toEqual([
      {
        type: 'setLink',
        link: 1,
        isNew: true,
        addresses: { n1: '10.1.0.1', n2: 'fd00::2' },
        options: { priority: 20, mode: 'unicast' },
      },
    ]);
  });

  test('changes and removes a link, and sets a value', async () => {
    const { context, asked } = fakeCluster();
    await updateLink(context, ['2', 'n1=10.1.0.9']);
    await removeLink(context, ['2']);
    await setValue(context, ['timing.suspect', '500ms']);
    expect(asked).toEqual([
      { type: 'setLink', link: 2, isNew: false, addresses: { n1: '10.1.0.9' }, options: {} },
      { type: 'removeLink', link: 2 },
      { type: 'setValue', name: 'timing.suspect', value: '500ms' },
    ]);
  });

  test('prints one value, or all', async () => {
    const { context, said: output } = fakeCluster();
    await getValue(context, ['timing.suspect']);
    await getValue(context, []);
    expect(output).toEqual(['350\n', expect.stringContaining('link_mode           passive')]);
  });

  test('reports invalid arguments', async () => {
    const { context } = fakeCluster();
    await expect(removeLink(context, ['1'])).rejects.toThrow('link 1 does not exist; configured links: 0, 2');
    await expect(updateLink(context, ['x', 'n1=1'])).rejects.toThrow('invalid link "x"');
    await expect(addLink(context, ['n1'])).rejects.toThrow('expected NODE=ADDRESS');
    await expect(getValue(context, ['colour'])).rejects.toThrow('unknown setting "colour"');
  });
});

describe('key', () => {
  const rotation = { to: 1, print: '44556677', without: [] };

  test('rotate waits until the old key is retired, and lists the nodes that missed the rotation', async () => {
    const { context, said: output, asked } = fakeCluster([ring(0, { rotation }), ring(1, { rotation }), ring(1)]);
    await rotateKey(context, ['--without', 'n3,n4']);
    expect(asked).toEqual([['n3', 'n4']]);
    expect(output.at(-1)).toContain('all members now use key 1\nCopy the key file to n3, n4');
  });

  test('rotate reports a rotation that was lost in a view change', async () => {
    const { context } = fakeCluster([ring(0)]);
    await expect(rotateKey(context, [])).rejects.toThrow(SystoleError);
  });

  test("status shows each member's progress", async () => {
    const members = [
      { node: 'n1', stage: 'primary' as const },
      { node: 'n2', stage: 'added' as const },
    ];
    const { context, said: output } = fakeCluster([
      ring(0, { rotation, members, waiting: 'the members are applying the next step' }),
    ]);
    await keyStatus(context);
    expect(output[0]).toMatch(/rotating to key 1: the members/);
    expect(output[0]).toMatch(/n2 {2}accepts the new key/);
  });

  test('a token contains the active key, and is refused during a rotation', () => {
    const hex = 'ab'.repeat(32);
    expect(tokenKey(`# spring\n4:${hex}\n3:${'cd'.repeat(32)}\n`)).toBe(`4:${hex}`);
    expect(() => tokenKey(`#systole rotation to=4\n3:${hex}\n4:${hex}\n`)).toThrow('rotation is in progress');
    expect([hex, `65535:${hex}`, `x:${hex}`, hex.slice(1)].map(isKeyLine)).toEqual([true, true, false, false]);
  });
});
