/** Tests the address agents on network namespaces. Needs root. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';

const agents = join(import.meta.dirname, '..', 'agents');
const network = needs('root', 'ip');
const here = `systole-address-${process.pid}`;
const neighbour = `systole-neighbour-${process.pid}`;

let work = '';
beforeAll(() => {
  work = mkdtempSync(join(tmpdir(), 'systole-addresses-'));
});
afterAll(() => {
  rmSync(work, { recursive: true, force: true });
});

const run = (namespace: string, ...argv: readonly string[]): string =>
  execFileSync('ip', ['netns', 'exec', namespace, ...argv], { encoding: 'utf8' });

function act(
  agent: string,
  action: string,
  parameters: Readonly<Record<string, string>>,
  instance = 'trial',
  path = process.env['PATH'] ?? '',
): { readonly code: number | null; readonly said: string } {
  const named = Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value] as const);
  const facts = {
    HA_RSCTMP: work,
    OCF_RESOURCE_INSTANCE: instance,
    OCF_RESKEY_CRM_meta_interval: '10000',
  };
  const command = ['env', `PATH=${path}`, join(agents, agent, agent), action];
  const done = spawnSync('ip', ['netns', 'exec', here, ...command], {
    encoding: 'utf8',
    env: { ...process.env, ...facts, ...Object.fromEntries(named) },
  });
  return { code: done.status, said: done.stderr.trim().replace('ocf-exit-reason:', '') };
}

/** Reads a sysctl. */
const setting = (name: string): string => run(here, 'cat', `/proc/sys/net/ipv4/conf/${name}`).trim();
const set = (name: string, value: number): string =>
  run(here, 'sh', '-c', `echo ${value} >/proc/sys/net/ipv4/conf/${name}`);

const addresses = (): readonly string[] =>
  [...run(here, 'ip', '-o', 'address', 'show').matchAll(/inet6? (\S+)/gu)]
    .map(([, address = '']) => address)
    .filter((address) => !address.startsWith('fe80') && !address.startsWith('127.') && address !== '::1/128');

beforeEach(() => {
  if (network.unmet !== undefined) return;
  mkdirSync(work, { recursive: true });
  for (const namespace of [here, neighbour]) execFileSync('ip', ['netns', 'add', namespace]);
  execFileSync('ip', ['-n', here, 'link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', neighbour]);
  for (const [namespace, last] of [
    [here, 1],
    [neighbour, 2],
  ] as const) {
    run(namespace, 'ip', 'link', 'set', 'lo', 'up');
    run(namespace, 'ip', 'link', 'set', 'eth0', 'up');
    run(namespace, 'ip', 'address', 'add', `fd77::${last}/64`, 'dev', 'eth0', 'nodad');
  }
  run(neighbour, 'ip', 'address', 'add', '10.77.7.2/24', 'dev', 'eth0');
});
afterEach(() => {
  if (network.unmet !== undefined) return;
  for (const namespace of [here, neighbour]) execFileSync('ip', ['netns', 'delete', namespace]);
});

describe('an address', skipIf(network.unmet), () => {
  const vip = { ip: '10.77.7.100', cidr_netmask: '24', nic: 'eth0' };

  test('that is the primary one leaves the other addresses of its subnet in place when it is removed', () => {
    set('all/promote_secondaries', 0);
    set('eth0/promote_secondaries', 0);
    expect(act('vip', 'start', vip).code).toBe(0);
    run(here, 'ip', 'address', 'add', '10.77.7.1/24', 'dev', 'eth0'); // becomes a secondary address
    expect(act('vip', 'stop', vip).code).toBe(0);
    expect(addresses()).toEqual(['10.77.7.1/24', 'fd77::1/64']);
    expect(setting('eth0/promote_secondaries')).toBe('0');
  });

  test('is removed even if its prefix has changed, and from any interface if none is configured', () => {
    run(here, 'ip', 'address', 'add', '10.77.7.1/24', 'dev', 'eth0');
    run(here, 'ip', 'address', 'add', '10.77.7.100/32', 'dev', 'eth0');
    expect(act('vip', 'stop', vip).code).toBe(0);
    expect(addresses()).toEqual(['10.77.7.1/24', 'fd77::1/64']);
    run(here, 'ip', 'address', 'add', '10.77.7.100/24', 'dev', 'eth0');
    expect(act('vip', 'stop', { ip: '10.77.7.100' }).code).toBe(0);
    expect(addresses()).toEqual(['10.77.7.1/24', 'fd77::1/64']);
  });

  test('that is already gone is stopped with one call of ip', () => {
    const programs = join(work, 'counting');
    mkdirSync(programs);
    const ip = run(here, 'sh', '-c', 'command -v ip').trim();
    writeFileSync(join(programs, 'ip'), `#!/bin/sh\necho called >>"$0.calls"; exec ${ip} "$@"\n`, { mode: 0o755 });
    expect(act('vip', 'stop', vip, 'x', `${programs}:${process.env['PATH'] ?? ''}`).code).toBe(0);
    expect(readFileSync(join(programs, 'ip.calls'), 'utf8')).toBe('called\n');
  });

  test.for(['stop', 'kill'])('is removed by %s without Node.js and without state files', (action) => {
    for (const address of ['10.77.7.1/24', '10.77.7.100/24', 'fd77::101/64'])
      run(here, 'ip', 'address', 'add', address, 'dev', 'eth0');
    run(here, 'ip', 'route', 'add', 'default', 'via', '10.77.7.2');
    const parameters = { ip: vip.ip, additional_ips: 'FD77::101/64', routes: 'default via 10.77.7.2' };
    vi.stubEnv('SYSTOLE_NODE', '/bin/false');
    const result = act('vip', action, parameters, 'adopted');
    vi.unstubAllEnvs();
    expect([result, addresses()]).toEqual([{ code: 0, said: '' }, ['10.77.7.1/24', 'fd77::1/64']]);
    expect(run(here, 'ip', 'route')).not.toContain('default');
  });

  test('on an interface that is down is found by a probe, and has no link', () => {
    run(here, 'ip', 'link', 'set', 'eth0', 'down');
    run(here, 'ip', 'address', 'add', '10.77.7.100/24', 'dev', 'eth0', 'label', 'eth0:web');
    expect(act('vip', 'monitor', { ip: vip.ip, CRM_meta_interval: '0' }).code).toBe(0);
    expect(act('vip', 'monitor', { ip: vip.ip })).toEqual({ code: 1, said: 'interface eth0 has no link' });
  });

  test('on lo, which belongs to a real server, is ignored', () => {
    run(here, 'ip', 'address', 'add', '10.77.7.1/24', 'dev', 'eth0');
    run(here, 'ip', 'address', 'add', '10.77.7.100/32', 'dev', 'lo');
    expect(act('vip', 'monitor', { ip: '10.77.7.100' }).code).toBe(7);
    expect(act('vip', 'stop', { ip: '10.77.7.100' }).code).toBe(0);
    expect(addresses()).toContain('10.77.7.100/32');
  });

  test('that a neighbour has is refused with check_duplicates=before, for IPv4 and IPv6', { timeout: 20_000 }, () => {
    run(here, 'ip', 'address', 'add', '10.77.7.1/24', 'dev', 'eth0');
    run(neighbour, 'ip', 'address', 'add', '10.77.7.100/24', 'dev', 'eth0');
    run(neighbour, 'ip', 'address', 'add', 'fd77::100/64', 'dev', 'eth0', 'nodad');
    expect(act('vip', 'start', { ...vip, check_duplicates: 'before' }).said).toMatch(
      /^another host on eth0 has the address/u,
    );
    const six = { ip: 'fd77::100', cidr_netmask: '64', nic: 'eth0', check_duplicates: 'before' };
    expect(act('vip', 'start', six)).toEqual({ code: 1, said: 'another host on eth0 has the address fd77::100' });
    expect(addresses()).toEqual(['10.77.7.1/24', 'fd77::1/64']);
  });

  test.for([
    ['10.77.7.100', vip],
    ['fd77::100', { ip: 'fd77::100', cidr_netmask: '64', nic: 'eth0' }],
  ] as const)(
    'that has moved is announced repeatedly, so a neighbour learns the new location of %s',
    { timeout: 20_000 },
    async ([address, parameters]) => {
      run(here, 'ip', 'address', 'add', '10.77.7.1/24', 'dev', 'eth0');
      const own = run(here, 'cat', '/sys/class/net/eth0/address').trim();
      const known = (): string | undefined => /lladdr (\S+)/u.exec(run(neighbour, 'ip', 'neigh', 'show', address))?.[1];
      // Give the neighbour a stale entry, as if another machine had had the address.
      const mislead = (): string =>
        run(neighbour, 'ip', 'neigh', 'replace', address, 'lladdr', '02:00:00:00:00:99', 'dev', 'eth0', 'nud', 'stale');
      mislead();
      expect(act('vip', 'start', { ...parameters, arp_count: '1', arp_refresh: '1' }).code).toBe(0);
      // The first two announcements are sent regardless of arp_refresh.
      for (const time of [1, 2, 3, 4]) {
        await expect.poll(known, { timeout: 8000, message: `announcement ${time}` }).toBe(own);
        mislead();
      }
      expect(act('vip', 'stop', parameters).code).toBe(0);
    },
  );

  test('that another host also has is reported as degraded', { timeout: 20_000 }, async () => {
    run(neighbour, 'ip', 'address', 'add', '10.77.7.100/24', 'dev', 'eth0');
    const other = run(neighbour, 'cat', '/sys/class/net/eth0/address').trim();
    expect(act('vip', 'start', vip).code).toBe(0);
    const degraded = { code: 190, said: `another host answers for 10.77.7.100, too: ${other}` };
    await expect.poll(() => act('vip', 'monitor', vip), { timeout: 8000 }).toEqual(degraded);
    expect(act('vip', 'stop', vip).code).toBe(0);
  });

  describe('if the announcer cannot run', () => {
    const programs = (): string => join(work, 'programs');
    const path = (): string => `${programs()}:${process.env['PATH'] ?? ''}`;
    const told = (): string => join(work, 'told');
    const program = (name: string, text: string): void => {
      mkdirSync(programs(), { recursive: true });
      writeFileSync(join(programs(), name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    };
    beforeEach(() => {
      program('node', `case $2 in *announcer*) echo there is no koffi; exit 2 ;; esac; exec ${process.execPath} "$@"`);
      vi.stubEnv('SYSTOLE_NODE', join(programs(), 'node'));
    });
    afterEach(() => {
      vi.unstubAllEnvs();
      for (const path of [programs(), told()]) rmSync(path, { recursive: true, force: true });
    });

    test('is announced by arping', { timeout: 20_000 }, async () => {
      program('arping', `echo "$*" >>${told()}`);
      expect(act('vip', 'start', vip, 'other', path())).toEqual({ code: 0, said: '' });
      await expect
        .poll(() => (existsSync(told()) ? readFileSync(told(), 'utf8') : ''), { timeout: 5000 })
        .toMatch(/-[UA]/u);
      expect(act('vip', 'stop', vip, 'other', path()).code).toBe(0);
    });

    test('is no longer announced after a stop', { timeout: 20_000 }, async () => {
      program('arping', `sleep 2\necho "$*" >>${told()}`);
      expect(act('vip', 'start', vip, 'other', path()).code).toBe(0);
      expect(act('vip', 'stop', vip, 'other', path()).code).toBe(0);
      await sleep(3000);
      expect(existsSync(told())).toBe(false);
    });

    test('start and monitor report that it is not announced if arping is missing too', () => {
      const real = (name: string): string => execFileSync('which', [name], { encoding: 'utf8' }).trim();
      for (const name of ['ip', 'cat', 'mkdir', 'setsid']) symlinkSync(real(name), join(programs(), name));
      const said = '10.77.7.100 is not announced, so neighbours will be slow to notice the move: there is no koffi';
      expect(act('vip', 'start', vip, 'other', programs())).toEqual({ code: 0, said });
      expect(act('vip', 'monitor', vip, 'other', programs())).toEqual({ code: 190, said });
      expect(act('vip', 'stop', vip, 'other', programs()).code).toBe(0);
    });
  });

  test('is not reported as stopped when the ip command fails', () => {
    const programs = join(work, 'broken');
    mkdirSync(programs);
    writeFileSync(join(programs, 'ip'), '#!/bin/sh\necho out of memory >&2; exit 1\n', { mode: 0o755 });
    const path = `${programs}:${process.env['PATH'] ?? ''}`;
    const said = (ip: string): string =>
      `${ip} is on this node, but the ip command (package iproute2) failed: out of memory`;
    for (const parameters of [vip, { ip: '10.77.7.100' }, { ip: 'fd77::100', nic: 'eth0' }, { ip: 'FD77:0::100' }]) {
      const failure = { code: 1, said: said(parameters.ip) };
      expect(act('vip', 'stop', parameters, 'x', path).code).toBe(0);
      expect(act('vip', 'monitor', parameters, 'x', path).code).toBe(7);
      run(here, 'ip', 'address', 'add', parameters.ip, 'dev', 'eth0');
      expect(act('vip', 'stop', parameters, 'x', path)).toEqual(failure);
      expect(act('vip', 'monitor', parameters, 'x', path)).toEqual({ code: 0, said: '' });
      expect(act('vip', 'stop', parameters).code).toBe(0);
    }
  });

  describe('with additional addresses, routes and rules', () => {
    const many = {
      ...vip,
      arp_count: '0',
      check_duplicates: 'never',
      additional_ips: '10.77.7.101/24 10.77.8.1@eth0:b\n FD77:0::101/64',
      routes: '192.0.2.0/24 via 10.77.7.2 table 7; default via 10.77.7.2 ;',
      rules: 'from 10.77.7.100 table 7; from fd77::101 table 7',
    };
    const all = ['10.77.7.100/24', '10.77.7.101/24', '10.77.8.1/32', 'fd77::1/64', 'fd77::101/64'];
    const routing = (): string =>
      run(here, 'sh', '-c', 'ip rule; ip -6 rule; ip route show table all | grep via || :')
        .split('\n')
        .filter((line) => /via|lookup 7/u.test(line))
        .map((line) => line.replace(/^\d+:\s+/u, '').trim())
        .join('; ');
    const routed =
      'from 10.77.7.100 lookup 7; from fd77::101 lookup 7; 192.0.2.0/24 via 10.77.7.2 dev eth0 table 7; default via 10.77.7.2 dev eth0';
    afterEach(() => rmSync(join(work, 'vip.tracked'), { force: true }));

    test('starts and stops them together, and repeating either changes nothing', () => {
      for (const action of ['start', 'migrate_from', 'monitor'])
        expect(act('vip', action, many)).toEqual({ code: 0, said: '' });
      expect([addresses().toSorted(), routing()]).toEqual([all, routed]);
      expect(run(here, 'ip', '-o', 'address', 'show', 'label', 'eth0:b')).toContain('10.77.8.1/32');
      expect(['migrate_to', 'stop', 'stop', 'monitor'].map((action) => act('vip', action, many).code)).toEqual([
        0, 0, 0, 7,
      ]);
      expect([addresses(), routing()]).toEqual([['fd77::1/64'], '']);
    });

    test("a reload removes what is no longer configured, and leaves the host's own default route", () => {
      run(here, 'ip', 'address', 'add', '10.77.7.1/24', 'dev', 'eth0');
      run(here, 'ip', 'route', 'add', 'default', 'via', '10.77.7.254');
      expect(act('vip', 'start', many).code).toBe(0);
      const fewer = { ...many, additional_ips: '10.77.8.1@eth0:b 10.77.8.2', routes: '', rules: '' };
      expect(act('vip', 'reload-agent', fewer).code).toBe(0);
      expect(addresses().toSorted()).toEqual([
        '10.77.7.1/24',
        '10.77.7.100/24',
        '10.77.8.1/32',
        '10.77.8.2/32',
        'fd77::1/64',
      ]);
      expect(routing()).toBe('default via 10.77.7.254 dev eth0');
      expect(act('vip', 'stop', vip).code).toBe(0);
      expect(addresses()).toEqual(['10.77.7.1/24', 'fd77::1/64']);
    });

    test('a route or rule that is refused or malformed degrades the resource, and does not keep it from stopping', () => {
      const sloppy = {
        ...many,
        routes: `203.0.113.0/24 via 198.51.100.1; no such route; ${many.routes}`,
        rules: `from 10.77.7.1 tabel 7; ${many.rules}`,
      };
      expect(act('vip', 'start', sloppy).code).toBe(0);
      expect([addresses().toSorted(), routing()]).toEqual([all, routed]);
      expect(act('vip', 'monitor', sloppy)).toEqual({
        code: 190,
        said: expect.stringContaining('could not add the route "203.0.113.0/24 via 198.51.100.1"') as string,
      });
      expect(['reload-agent', 'monitor'].map((action) => act('vip', action, many).code)).toEqual([0, 0]);
      expect(['start', 'stop'].map((action) => act('vip', action, sloppy).code)).toEqual([0, 0]);
      expect([addresses(), routing()]).toEqual([['fd77::1/64'], '']);
    });

    test("a stop also removes keepalived's copy of a route, but not the host's own", () => {
      run(here, 'ip', 'address', 'add', '10.77.7.1/24', 'dev', 'eth0');
      for (const protocol of ['static', '18'])
        run(here, 'ip', 'route', 'prepend', 'default', 'via', '10.77.7.2', 'proto', protocol);
      expect(['start', 'stop'].map((action) => act('vip', action, many).code)).toEqual([0, 0]);
      expect(routing()).toBe('default via 10.77.7.2 dev eth0 proto static');
    });

    test('the monitor restores what was deleted, but only if the daemon tracks the resource', () => {
      expect(act('vip', 'start', many).code).toBe(0);
      run(here, 'ip', '-4', 'address', 'flush', 'dev', 'eth0');
      run(here, 'ip', 'rule', 'del', 'from', '10.77.7.100');
      writeFileSync(join(work, 'vip.tracked'), ' trial2 \n');
      expect(act('vip', 'monitor', many)).toEqual({ code: 1, said: '10.77.7.100 (and 2 more) is not on this node' });
      writeFileSync(join(work, 'vip.tracked'), ' other trial \n');
      expect(act('vip', 'monitor', many).code).toBe(0);
      expect([addresses().toSorted(), routing().split('; ').toSorted()]).toEqual([all, routed.split('; ').toSorted()]);
      expect(act('vip', 'stop', many).code).toBe(0);
    });
  });

  test('is not restored after a kill, until it has been started again', () => {
    writeFileSync(join(work, 'vip.tracked'), ' trial \n');
    expect(['start', 'kill', 'monitor', 'start'].map((action) => act('vip', action, vip).code)).toEqual([0, 0, 7, 0]);
    run(here, 'ip', 'address', 'flush', 'dev', 'eth0', 'to', vip.ip);
    expect(['monitor', 'stop'].map((action) => act('vip', action, vip).code)).toEqual([0, 0]);
    writeFileSync(join(work, 'vip.tracked'), '');
  });

  test('has the configured label and lifetime', () => {
    run(here, 'ip', 'address', 'add', '10.77.7.1/24', 'dev', 'eth0');
    expect(act('vip', 'start', { ...vip, label: 'eth0:web', preferred_lft: '0' }).code).toBe(0);
    expect(run(here, 'ip', '-o', 'address', 'show', 'label', 'eth0:web')).toMatch(/10\.77\.7\.100\/24 .* deprecated /u);
    expect(act('vip', 'stop', vip).code).toBe(0);
  });

  test.for([
    [{}, 'parameter ip is missing'],
    [{ ip: '10.77.7.100; reboot' }, 'parameter ip: "10.77.7.100; reboot" is not an IP address'],
    [{ ...vip, cidr_netmask: '33' }, 'parameter cidr_netmask: "33" is not a prefix length from 0 to 32'],
    [{ ...vip, nic: '../lo' }, 'parameter nic: "../lo" is not an interface name'],
    [
      { ...vip, nic: 'an-interface-with-a-long-name' },
      'parameter nic: "an-interface-with-a-long-name" is not an interface name',
    ],
    [
      { ...vip, label: 'eth0:$(reboot)' },
      'parameter label: "eth0:$(reboot)" is not a valid label (IPv4 only, at most 15 characters)',
    ],
    [{ ...vip, arp_refresh: 'often' }, 'parameters arp_count, arp_interval and arp_refresh must be integers'],
    [
      { ...vip, additional_ips: '10.77.7.101 10.77.7.102/33' },
      'parameter additional_ips: "10.77.7.102/33" is invalid; expected ADDRESS[/PREFIX][@INTERFACE[:LABEL]]',
    ],
    [
      { ...vip, routes: 'default via $(reboot)' },
      'parameter routes: "default via $(reboot)" is invalid; expected the arguments of "ip route add"',
    ],
    [{ ...vip, preferred_lft: '5' }, 'parameter preferred_lft: "5" must be forever or 0'],
  ] as const)('is refused with the reason: %o', ([parameters, said]) => {
    expect(act('vip', 'start', parameters)).toEqual({ code: 6, said });
    expect(act('vip', 'stop', parameters).code).toBe(0);
  });
});

describe('a real server', skipIf(network.unmet), () => {
  test('has the address on lo and does not advertise it, until it stops', async () => {
    const server = { ip: '10.77.7.100 fd77::100' };
    const codes = (...actions: readonly string[]): readonly unknown[] =>
      actions.map((action) => act('realserver', action, server).code);
    expect(codes('monitor', 'start', 'start', 'monitor')).toEqual([7, 0, 0, 0]);
    expect(addresses()).toEqual(['10.77.7.100/32', 'fd77::100/128', 'fd77::1/64']);
    expect([setting('all/arp_ignore'), setting('all/arp_announce')]).toEqual(['1', '2']);
    // A neighbour gets no reply, over IPv4 or IPv6.
    run(neighbour, 'ip', 'neigh', 'flush', 'all');
    for (const address of server.ip.split(' ')) {
      spawnSync('ip', ['netns', 'exec', neighbour, 'bash', '-c', `echo >/dev/udp/${address}/9`]);
      await sleep(500);
      expect(run(neighbour, 'ip', 'neigh', 'show', address)).not.toContain('lladdr');
    }
    expect(codes('stop', 'stop', 'monitor')).toEqual([0, 0, 7]);
    expect(addresses()).toEqual(['fd77::1/64']);
    expect([setting('all/arp_ignore'), setting('all/arp_announce')]).toEqual(['0', '0']);
  });

  test('reports which sysctl or address has been changed', () => {
    act('realserver', 'start', { ip: '10.77.7.100 10.77.7.101' });
    set('all/arp_ignore', 0);
    expect(act('realserver', 'monitor', { ip: '10.77.7.100 10.77.7.101' })).toEqual({
      code: 1,
      said: 'the sysctl net/ipv4/conf/all/arp_ignore is 0 instead of 1',
    });
    run(here, 'ip', 'address', 'delete', '10.77.7.101/32', 'dev', 'lo');
    expect(act('realserver', 'monitor', { ip: '10.77.7.100 10.77.7.101' }).said).toBe('missing: 10.77.7.101 on lo');
    expect(act('realserver', 'stop', { ip: '10.77.7.100 10.77.7.101' }).code).toBe(0);
  });

  test('keeps the sysctls while another instance needs them, and then restores them', () => {
    set('all/arp_announce', 1);
    act('realserver', 'start', { ip: '10.77.7.100' }, 'one');
    act('realserver', 'start', { ip: '10.77.7.101' }, 'two');
    act('realserver', 'stop', { ip: '10.77.7.100' }, 'one');
    expect(setting('all/arp_announce')).toBe('2');
    act('realserver', 'stop', { ip: '10.77.7.101' }, 'two');
    expect(setting('all/arp_announce')).toBe('1');
  });

  test.for([
    [{}, 'parameter ip is missing'],
    [{ ip: '10.77.7.100 web' }, 'parameter ip: "web" is not an IP address'],
    [{ ip: '10.77.7.100', method: 'nat' }, 'parameter method: "nat" must be dr, tun, gre or gue'],
    [{ ip: '10.77.7.100', method: 'gue', gue_port: '99999' }, 'parameter gue_port: "99999" is not a port number'],
  ] as const)('is refused with the reason: %o', ([parameters, said]) => {
    expect(act('realserver', 'start', parameters)).toEqual({ code: 6, said });
    expect(act('realserver', 'stop', parameters).code).toBe(0);
  });
});

describe('connection sync', () => {
  test.for([
    [{}, 'parameter interface is missing'],
    [{ interface: 'eth0', syncid: '256' }, 'parameter syncid: "256" is not a number from 0 to 255'],
    [{ interface: 'eth0', role: 'slave' }, 'parameter role: "slave" must be both, master or backup'],
    [{ interface: 'eth0', ttl: 'x' }, 'parameters port, ttl and maxlen must be integers, not "x"'],
  ] as const)('is refused with the reason: %o', ([parameters, said]) => {
    const named = Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value] as const);
    const environment = { ...process.env, ...Object.fromEntries(named) };
    const done = spawnSync(join(agents, 'ipvs-sync', 'ipvs-sync'), ['start'], { encoding: 'utf8', env: environment });
    expect([done.status, done.stderr.trim()]).toEqual([6, `ocf-exit-reason:${said}`]);
  });
});
