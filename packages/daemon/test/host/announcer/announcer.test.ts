import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../../../test/support/needs.ts';
import {
  addressBytes,
  announcements,
  type Claim,
  claimIn,
  hex,
  protocolOf,
  question,
} from '../../../src/host/announcer/address-packets.ts';
import { gatewayFinder } from '../../../src/host/addresses/gateway-finder.ts';
import { gatewaysFor } from '../../../src/host/announcer/gateways.ts';
import { type Announcement, pauses, readAnnouncement } from '../../../src/host/announcer/announcement-file.ts';

function claimant(packet: Uint8Array, address: Uint8Array): string | undefined {
  const claimed = claimIn(packet, protocolOf(address));
  return claimed?.address === hex(address) ? claimed.hardware : undefined;
}
/** Removes the spaces between groups of digits. */
const joined = (text: string): string => text.replaceAll(' ', '');
const inBytes = (text: string): Uint8Array => addressBytes(text) ?? expect.fail(`${text} is an address`);
const claim = (address: string, more: Partial<Claim> = {}): Claim => ({
  address: inBytes(address),
  hardware: Buffer.from('020000000001', 'hex'),
  linkType: 1,
  isRouter: false,
  ...more,
});

const written = (text: string): Announcement => readAnnouncement(text) ?? expect.fail(`${text} can be read`);

describe('an address is announced', () => {
  test('by a gratuitous ARP request and reply', () => {
    expect(announcements(claim('10.0.0.100')).map(hex)).toEqual([
      joined('0001080006040001 020000000001 0a000064 000000000000 0a000064'),
      joined('0001080006040002 020000000001 0a000064 020000000001 0a000064'),
    ]);
  });

  test('by a neighbour advertisement with the override flag and the correct router flag', () => {
    const target = 'fd770000000000000000000000000100';
    const advertisement = (sum: string, flags: string): string =>
      `6000000000203aff${target}ff0200000000000000000000000000018800${sum}${flags}000000${target}0201020000000001`;
    expect(announcements(claim('fd77::100')).map(hex)).toEqual([advertisement('57af', '20')]);
    expect(announcements(claim('fd77::100', { isRouter: true })).map(hex)).toEqual([advertisement('d7ae', 'a0')]);
  });

  test.for([
    ['10.0.0.100 5 200 0', [0, 200, 200, 200, 200, 1000, 1000, 1000, 1000, 1000]],
    ['10.0.0.100 1 200 0', [0, 1000]],
    ['10.0.0.100 0 200 0', []],
    ['fd77::100 5 200 0', [0, 1000, 1000]],
    ['fd77::100 1 200 0', [0, 1000]],
  ] as const)('with the requested count and interval, within limits: %s', ([wanted, expected]) => {
    expect([...pauses(written(`daemon eth0 ${wanted} after 17\n`), wanted.includes(':') ? 6 : 4)]).toEqual(expected);
  });

  test('repeatedly and indefinitely if requested', () => {
    const long = pauses(written('daemon eth0 10.0.0.100 1 200 99999999 after 17\n'), 4);
    expect([long.next(), long.next(), long.next(), long.next()].map(({ value }) => value)).toEqual([
      0,
      1000,
      2 ** 31 - 1,
      2 ** 31 - 1,
    ]);
  });

  test.for(['', 'daemon eth0 10.0.0.100 5', 'daemon eth0 somewhere 5 200 0 after 17\n'])(
    'only once its agent has written a complete request: %j',
    (text) => {
      expect(readAnnouncement(text)).toBeUndefined();
    },
  );
});

test.for([
  ['fd77::100', 'fd770000000000000000000000000100'],
  ['::', '00000000000000000000000000000000'],
  ['1:2:3:4:5:6:7:8', '00010002000300040005000600070008'],
  ['::ffff:10.0.0.1', '00000000000000000000ffff0a000001'],
  ['FE80::1', 'fe800000000000000000000000000001'],
] as const)('%s is encoded as %s', ([text, expected]) => {
  expect(hex(inBytes(text))).toBe(expected);
});

describe('a duplicate address', () => {
  test('is probed with an unspecified sender, which leaves neighbour caches unchanged', () => {
    expect(hex(question(claim('10.0.0.100')))).toBe(
      joined('0001080006040001 020000000001 00000000 000000000000 0a000064'),
    );
    expect(claimant(question(claim('10.0.0.100')), inBytes('10.0.0.100'))).toBeUndefined();
    expect(claimant(question(claim('fd77::100')), inBytes('fd77::100'))).toBeUndefined();
  });

  test('is probed from a link-local address with IPv6, so that the answer is marked as solicited', () => {
    expect(hex(question(claim('fd77::100')).subarray(8, 24))).toBe(hex(inBytes('fe80::ff:fe00:1')));
  });

  test.for([
    ['10.0.0.100', 27, 7],
    ['fd77::100', 44, 0x60],
  ] as const)('is announced by a daemon, and only answered by a kernel: %s', ([address, offset, inAnswer]) => {
    const kindOf = (packet: Uint8Array) => claimIn(packet, protocolOf(inBytes(address)))?.kind;
    for (const packet of announcements(claim(address)))
      expect([kindOf(packet), kindOf(packet.with(offset, inAnswer))]).toEqual(['announcement', 'answer']);
  });

  test.for([
    ['10.0.0.100', undefined],
    ['10.0.0.100', '10.0.0.1'],
    ['fd77::100', 'fe80::1'],
  ] as const)('is contested by a probe with a priority: %s from %s', ([address, from]) => {
    const packet = question(claim(address), from && inBytes(from), 0x6a01);
    expect(claimIn(packet, protocolOf(inBytes(address)))).toEqual({
      kind: 'probe',
      priority: 0x6a01,
      address: hex(inBytes(address)),
      hardware: '02:00:00:00:00:01',
      isByProxy: false,
    });
  });

  test('is contested with the help of a gateway on its interface that is no floating address', () => {
    const routes = ['10.0.0.100 eth0', '10.1.0.1 eth1', 'fe80::1 eth0', '10.0.0.254 eth0'].map((route) => {
      const [gateway = '', name = ''] = route.split(' ');
      return { gateway, interface: name };
    });
    const find = (address: string, name: string) => gatewayFinder(routes, ['10.0.0.100'])({ address, interface: name });
    expect([
      find('10.0.0.100', 'eth0'),
      find('fd77::100', 'eth0'),
      find('fd77::100', 'eth1'),
      find('10.2.0.1', 'eth2'),
    ]).toEqual(['10.0.0.254%eth0', 'fe80::1%eth0', '10.1.0.1%eth1', undefined]);
  });

  test('is answered by an IPv6 proxy without the override flag', () => {
    const [packet = new Uint8Array()] = announcements(claim('fd77::100'));
    const isByProxy = (flags: number) => claimIn(packet.with(44, flags), protocolOf(inBytes('fd77::100')))?.isByProxy;
    expect([0x20, 0x60, 0x40, 0xc0].map(isByProxy)).toEqual([false, false, true, true]);
  });

  test.for([
    ['10.0.0.100', 'eth0', ['02:00:00:00:00:fe']],
    ['10.0.0.100', 'eth1', []],
    ['10.0.0.10', 'eth0', []],
  ] as const)('may be answered by a gateway with proxy ARP: %s on %s', ([address, name, expected]) => {
    const routing = {
      routes: 'Iface\tDestination\tGateway\neth0\t00000000\t0A00000A\t0003\neth0\t0000000A\t00000000\t0001\n',
      neighbours:
        'IP address\n10.0.0.10  0x1  0x2  02:00:00:00:00:fe  *  eth0\n10.0.0.2  0x1  0x2  02:00:00:00:00:02  *  eth0\n',
    };
    expect([...gatewaysFor({ address, interface: name }, routing)]).toEqual(expected);
  });

  test.for(['10.0.0.100', 'fd77::100'])('is detected from packets about %s only', (address) => {
    for (const packet of announcements(claim(address))) {
      expect(claimant(packet, inBytes(address))).toBe('02:00:00:00:00:01');
      expect(claimant(packet, inBytes(address.replace('100', '101')))).toBeUndefined();
      for (let length = 0; length < packet.length; length++) {
        expect(() => claimant(packet.subarray(0, length), inBytes(address))).not.toThrow();
      }
    }
  });
});

const network = needs('root', 'ip');

describe('the daemon announces addresses for its agents', skipIf(network.unmet), () => {
  const here = `systole-announcer-${process.pid}`;
  const neighbour = `${here}-2`;
  const run = (namespace: string, ...argv: readonly string[]): string =>
    execFileSync('ip', ['netns', 'exec', namespace, ...argv], { encoding: 'utf8' }).trim();
  const source = join(import.meta.dirname, '../../../src/host/announcer/announcement-directory.ts');
  const program = join(import.meta.dirname, '../../../bin/announcer.js');
  const daemon = (): string => `
    const { serveAnnouncements } = await import(${JSON.stringify(source)});
    const tell = ({ event }, text) => console.log(event, text);
    console.log(!!await serveAnnouncements(${JSON.stringify(directory)}, { info: tell, warn: tell, error: tell }));
    setInterval(() => undefined, 1000);
  `;
  let directory = '';
  let served: ChildProcessWithoutNullStreams;
  let said = '';

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'systole-announcer-'));
    for (const namespace of [here, neighbour]) execFileSync('ip', ['netns', 'add', namespace]);
    execFileSync('ip', ['-n', here, 'link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', neighbour]);
    for (const [namespace, last] of [
      [here, 1],
      [neighbour, 2],
    ] as const) {
      run(namespace, 'ip', 'link', 'set', 'eth0', 'up');
      run(namespace, 'ip', 'address', 'add', `10.77.7.${last}/24`, 'dev', 'eth0');
      run(namespace, 'ip', 'address', 'add', `fd77::${last}/64`, 'dev', 'eth0', 'nodad');
    }
    served = spawn('ip', ['netns', 'exec', here, process.execPath, '--input-type=module', '-e', daemon()]);
    served.stdout.on('data', (data) => (said += String(data)));
    await once(served.stdout, 'data');
  });
  afterAll(async () => {
    served.kill();
    await once(served, 'exit');
    for (const namespace of [here, neighbour]) execFileSync('ip', ['netns', 'delete', namespace]);
    rmSync(directory, { recursive: true, force: true });
  });

  test.for(['10.77.7.100', 'fd77::100'])('%s: a neighbour learns the new location', async (address) => {
    const is = run(here, 'cat', '/sys/class/net/eth0/address');
    run(neighbour, 'ip', 'neigh', 'replace', address, 'lladdr', '02:00:00:00:00:99', 'dev', 'eth0', 'nud', 'stale');
    run(here, 'ip', 'address', 'add', address, 'dev', 'eth0', ...(address.includes(':') ? ['nodad'] : []));
    writeFileSync(join(directory, address), `daemon eth0 ${address} 1 200 0 never 17\n`);
    await expect.poll(() => run(neighbour, 'ip', 'neigh', 'show', address), { timeout: 8000 }).toContain(is);
  });

  test.for(['10.77.7.101', 'fd77::101'])('%s, and reports a duplicate address', async (address) => {
    const other = run(neighbour, 'cat', '/sys/class/net/eth0/address');
    for (const namespace of [here, neighbour]) {
      run(namespace, 'ip', 'address', 'add', address, 'dev', 'eth0', ...(address.includes(':') ? ['nodad'] : []));
    }
    writeFileSync(join(directory, address), `daemon eth0 ${address} 1 200 0 after 17\n`);
    const finding = `another host answers for ${address}, too: ${other}\n`;
    await expect
      .poll(() => readFileSync(join(directory, `${address}.finding`), 'utf8'), { timeout: 8000 })
      .toBe(finding);
    await expect.poll(() => said).toContain(`address.problem ${finding}`);
  });

  test.for(['10.77.7.103', 'fd77::103'])(
    '%s: a host that takes it later is reported until it lets go',
    { timeout: 30_000 },
    async (address) => {
      const [own, other] = [here, neighbour].map((namespace) => run(namespace, 'cat', '/sys/class/net/eth0/address'));
      const add = ['ip', 'address', 'add', address, 'dev', 'eth0', ...(address.includes(':') ? ['nodad'] : [])];
      const known = (): string => run(neighbour, 'ip', 'neigh', 'show', address);
      const mislead = (): string =>
        run(neighbour, 'ip', 'neigh', 'replace', address, 'lladdr', '02:00:00:00:00:99', 'dev', 'eth0', 'nud', 'stale');
      const finding = (): string => readFileSync(join(directory, 'late.finding'), 'utf8');
      run(here, ...add);
      mislead();
      // The address is an additional one. `before` means that the agent has already probed for duplicates.
      writeFileSync(join(directory, 'late'), `daemon eth0 10.77.7.1 1 200 0 before 17\neth0 ${address}\n`);
      await expect.poll(known, { timeout: 8000 }).toContain(own);

      run(neighbour, ...add);
      const request = join(directory, `.${address}.finding`);
      writeFileSync(request, `agent eth0 ${address} 1 200 0 never 17\n`);
      const intruder = spawn('ip', ['netns', 'exec', neighbour, process.execPath, program, 'announce', request]);
      await expect.poll(finding, { timeout: 12_000 }).toBe(`another host answers for ${address}, too: ${other}\n`);

      rmSync(request);
      await once(intruder, 'exit');
      run(neighbour, 'ip', 'address', 'delete', `${address}/${address.includes(':') ? 128 : 32}`, 'dev', 'eth0');
      mislead();
      await expect.poll(finding, { timeout: 12_000 }).toBe('');
      await expect.poll(known, { timeout: 8000 }).toContain(own);
    },
  );

  test('an agent that cannot write its request still announces', async () => {
    const address = '10.77.7.104';
    run(neighbour, 'ip', 'neigh', 'replace', address, 'lladdr', '02:00:00:00:00:99', 'dev', 'eth0', 'nud', 'stale');
    const full = mkdtempSync(join(directory, 'full-'));
    symlinkSync('/dev/full', join(full, 'web'));
    const agent = join(import.meta.dirname, '../../../../ra/agents/vip/vip');
    const environment = [`SYSTOLE_ANNOUNCEMENTS=${full}`, `HA_RSCTMP=${full}`, 'OCF_RESOURCE_INSTANCE=web'];
    run(here, 'env', ...environment, `OCF_RESKEY_ip=${address}`, 'OCF_RESKEY_arp_count=1', agent, 'start');
    const own = run(here, 'cat', '/sys/class/net/eth0/address');
    await expect.poll(() => run(neighbour, 'ip', 'neigh', 'show', address), { timeout: 8000 }).toContain(own);
  });

  test('and reports a failure', async () => {
    run(here, 'ip', 'address', 'add', '10.77.7.102', 'dev', 'eth0');
    writeFileSync(join(directory, 'lost'), 'daemon gone0 10.77.7.102 1 200 0 never 17\n');
    await expect
      .poll(() => readFileSync(join(directory, 'lost.finding'), 'utf8'), { timeout: 8000 })
      .toMatch(/^10\.77\.7\.102 could not be announced on gone0: /u);
  });
});
