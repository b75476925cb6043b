/** Properties of the `vip` agent's parser and decisions. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { InterfaceAddresses } from '@systole/linux/native/interface-addresses';
import { judge, missingAddresses, resetFilter } from '../../agents/vip/decisions.ts';
import { itemsOf, parseSettings, type Settings } from '../../agents/vip/settings.ts';

const pool = ['192.0.2.1', '192.0.2.10', '192.0.2.100', '2001:db8::1', '2001:db8::10'];
const devices = ['eth0', 'eth1', 'lo', 'tunl0'];

function parsed(parameters: Readonly<Record<string, string>>): Settings {
  const settings = parseSettings(parameters);
  if (typeof settings === 'string') throw new Error(settings);
  return settings;
}

const anySettings = fc
  .tuple(fc.shuffledSubarray(pool, { minLength: 1 }), fc.constantFrom('', ...devices))
  .map(([[ip = '', ...rest], nic]) => parsed({ ip, nic, additional_ips: rest.join(' ') }));

const anyTable = fc
  .array(fc.subarray(devices), { minLength: pool.length, maxLength: pool.length })
  .map(
    (places): InterfaceAddresses =>
      new Map(pool.map((address, at) => [address, (places[at] ?? []).map((device) => ({ device, state: 'usable' }))])),
  );

const flag = fc.boolean();
const anyFlags = fc.record({ isDisabled: flag, hasLink: flag, isProbe: flag, isTracked: flag, isKilled: flag });

test('"not running" means that no address is left, and only a tracked resource with a valid lease is changed', async () => {
  await fc.assert(
    fc.property(anySettings, anyTable, anyFlags, (settings, table, flags) => {
      const { ip, additional } = settings;
      const device = ip.device || 'eth0';
      const isOn = (address: string, places: readonly string[]): boolean =>
        table.get(address)?.some((copy) => places.includes(copy.device)) === true;
      const present = [
        isOn(ip.text, ip.device === '' ? ['eth0', 'eth1'] : [device]),
        ...additional.map(({ text }) => isOn(text, [device])),
      ];
      const isComplete = !present.includes(false);
      const { code, next } = judge(settings, { ...flags, device, missing: missingAddresses(table, settings, device) });
      const mayChange = flags.isTracked && !flags.isProbe;
      expect(code === 7).toBe(!present.includes(true));
      expect(next === 'restore').toBe(mayChange && !flags.isKilled && !isComplete);
      expect(next === 'maintain').toBe(mayChange && isComplete && flags.hasLink && !flags.isDisabled);
      const isHealthy = isComplete && !flags.isDisabled && (flags.hasLink || flags.isTracked);
      expect(code === 0).toBe(flags.isProbe ? present.includes(true) : isHealthy);
    }),
  );
});

test("a move resets the connections of exactly those of the resource's addresses that have no second copy", async () => {
  await fc.assert(
    fc.property(anySettings, anyTable, (settings, table) => {
      const [included = '', ...excluded] = resetFilter(table, settings).split(' and not ');
      const own = new Set([settings.ip, ...settings.additional].map(({ text }) => text));
      for (const address of pool) {
        const matches = (terms: string): boolean => new RegExp(`src \\[?${address}/(32|128)`, 'u').test(terms);
        const isReset = matches(included) && !excluded.some(matches);
        expect(isReset).toBe(own.has(address) && (table.get(address)?.length ?? 0) <= 1);
      }
    }),
  );
});

test('every spelling of an IPv6 address is the same address', async () => {
  const groups = fc.array(fc.constantFrom(0, 0, 1, 0xab, 0xfd77), { minLength: 8, maxLength: 8 });
  await fc.assert(
    fc.property(groups, (numbers) => {
      const short = numbers.map((one) => one.toString(16)).join(':');
      const long = numbers.map((one) => one.toString(16).toUpperCase().padStart(4, '0')).join(':');
      const spellings = [long, short.replace(/:0(?::0)*:/u, '::')];
      for (const ip of spellings) expect(parsed({ ip }).ip.canonical).toBe(parsed({ ip: short }).ip.canonical);
    }),
  );
});

test('no parameter can add a line or a special character to a batch of ip or a state file', async () => {
  const piece = fc.constantFrom(...pool, ...devices, '24', 'via', ...'/@:; \n\t\r#\\"$*-'.split(''));
  const text = fc.array(piece, { maxLength: 6 }).map((pieces) => pieces.join(''));
  const name = fc.constantFrom('ip', 'nic', 'label', 'cidr_netmask', 'additional_ips', 'routes', 'rules');
  await fc.assert(
    fc.property(name, text, (parameter, value) => {
      const settings = parseSettings({ ip: '192.0.2.1', [parameter]: value });
      if (typeof settings === 'string') return settings.startsWith(`parameter ${parameter}`);
      const { ip } = settings;
      return (
        /^[\w.:@-]+$/u.test(ip.text + ip.prefix + ip.device + ip.label) &&
        itemsOf(settings, 'eth0').every((item) => /^(?:address|route|rule) (?!-)[\w .:/@-]+$/u.test(item))
      );
    }),
    { numRuns: 2000 },
  );
});
