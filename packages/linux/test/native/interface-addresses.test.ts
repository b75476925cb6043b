/** Tests the address table against the kernel, in a network namespace of its own. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { needs, skipIf } from '../../../../test/support/needs.ts';

const script = `
const { addressReader } = await import('${import.meta.resolve('../../src/native/interface-addresses.ts')}');
const reader = await addressReader();
const ip = (input) => child_process.execFileSync('ip', ['-batch', '-'], { input });
const seen = [];
const look = async () => seen.push(Object.fromEntries(await reader.cached()));
await look();
ip('link add one type veth peer name two\\naddress add 192.0.2.1 peer 192.0.2.2 dev one label one:web\\naddress add 192.0.2.1 dev two\\naddress add 2001:DB8:0::1 dev one\\n');
await look();
seen.push((await reader.cached()) === (await reader.cached()));
ip('address delete 2001:db8::1/128 dev one\\n');
await look();
ip('address delete 192.0.2.1/32 dev two\\nlink set one name three\\n');
await look();
console.log(JSON.stringify(seen));`;

test(
  'the cached table follows every change, also on interfaces that are down',
  skipIf(needs('root', 'ip').unmet),
  () => {
    const output = execFileSync('unshare', ['--net', process.execPath, '--input-type=module', '-e', script]);
    const on = (device: string, state = 'usable'): object => ({ device, state });
    const both = { '192.0.2.1': expect.arrayContaining([on('one'), on('two')]) as unknown };
    expect(JSON.parse(output.toString())).toEqual([
      {},
      { ...both, '2001:db8::1': [on('one', 'tentative')] },
      true,
      both,
      { '192.0.2.1': [on('three')] },
    ]);
  },
);
