/** Tests when the vip agent adds, announces and removes its address. */
import { describe, expect, test } from 'vitest';
import { announcement, ip, newMachine, promotion, success } from './machine.ts';

const held = `address eth0 ${ip}/32`;
const ipv6 = '2001:db8::100';

describe('start', () => {
  test.for([
    [{}, held],
    [{ nic: '', ROUTE_DEVICE: 'eth1' }, `address eth1 ${ip}/32`],
    [{ nic: 'eth1', cidr_netmask: '24', label: 'eth1:web' }, `address eth1 ${ip}/24 label eth1:web`],
    [{ preferred_lft: '0' }, `${held} preferred_lft 0`],
    [{ ip: ipv6 }, `address eth0 ${ipv6}/128 nodad`],
    [{ ip: ipv6, check_duplicates: 'before' }, `address eth0 ${ipv6}/128`],
  ] as const)('with %j adds the address, and a stop removes it', async ([parameters, expected]) => {
    const machine = newMachine(parameters);
    expect((await machine.probe()).status).toBe(7);
    expect([await machine.act('start'), await machine.probe(), await machine.act('monitor')]).toEqual([
      success,
      success,
      success,
    ]);
    expect(machine.kernel()).toEqual([expected]);
    expect(machine.read(announcement)).toMatch(/^daemon eth/u);
    expect([await machine.act('stop'), await machine.act('stop')]).toEqual([success, success]);
    expect([machine.kernel(), machine.read(announcement)]).toEqual([[], '']);
  });

  test('keeps the address on the interface that already has it, and brings that up', async () => {
    const machine = newMachine({ nic: '' }, [`address eth1 ${ip}/32`]);
    machine.write('sys/class/net/eth1/carrier', '0');
    expect([await machine.act('start'), await machine.act('monitor')]).toEqual([success, success]);
    expect(machine.kernel()).toEqual([`address eth1 ${ip}/32`]);
  });

  test.for([
    [{ FAILING: 'address replace*' }, 1, 'could not add'],
    [{ nic: '', ROUTE_DEVICE: 'lo' }, 2, 'there is no route'],
    [{ ip: ipv6, check_duplicates: 'before', DAD: 'dadfailed' }, 1, 'another host on eth0'],
    [{ check_duplicates: 'before' }, 1, 'could not check for another host'],
  ] as const)('with %j fails, and neither keeps nor announces the address', async ([parameters, expected, text]) => {
    const machine = newMachine(parameters);
    const { status, reason } = await machine.act('start');
    expect([status, machine.kernel(), machine.read(announcement)]).toEqual([expected, [], '']);
    expect(reason).toContain(text);
  });

  test('fails if it cannot read the result of duplicate address detection', async () => {
    const machine = newMachine({ ip: ipv6, check_duplicates: 'before', FAILING: 'address show*' });
    expect([(await machine.act('start')).status, machine.read(announcement)]).toEqual([1, '']);
  });

  test('fails if duplicate address detection never finishes', async () => {
    const { status, reason } = await newMachine({ ip: ipv6, check_duplicates: 'before', DAD: 'tentative' }).act(
      'start',
    );
    expect(status).toBe(1);
    expect(reason).toContain('did not finish');
  });

  test.for([
    ['node', 'echo 02:00:00:00:00:02', 'exit 1'],
    ['arping', 'echo "reply [02:00:00:00:00:02]"; exit 1', 'exit 0'],
  ] as const)(
    'refuses an address that %s finds on another host, unless this node has it',
    async ([program, used, unused]) => {
      const machine = newMachine({ check_duplicates: 'before' });
      machine.program(program, used);
      expect(await machine.act('start')).toEqual({
        status: 1,
        reason: `another host on eth0 has the address ${ip}: 02:00:00:00:00:02`,
      });
      expect(machine.kernel()).toEqual([]);
      machine.program(program, unused);
      expect(await machine.act('start')).toEqual(success);
      machine.program(program, used);
      expect(await machine.act('start')).toEqual(success);
    },
  );
});

describe('stop', () => {
  test.for([{}, { nic: '' }, { cidr_netmask: '16' }])(
    "with %j keeps the subnet's other addresses and a copy on lo",
    async (changes) => {
      const others = ['address eth0 192.0.2.1/24', `address lo ${ip}/32`];
      const machine = newMachine({ cidr_netmask: '24', ...changes }, [`address eth0 ${ip}/24`, ...others]);
      expect(await machine.act('stop')).toEqual(success);
      expect([machine.kernel(), machine.read(promotion)]).toEqual([others, '0\n']);
    },
  );

  test("keeps the host's own promote_secondaries setting", async () => {
    const machine = newMachine({ cidr_netmask: '24' }, [`address eth0 ${ip}/24`]);
    machine.write(promotion, '1');
    expect([await machine.act('stop'), machine.read(promotion)]).toEqual([success, '1\n']);
  });

  test.for(['eth0', ''])('with nic="%s" fails while the address remains', async (nic) => {
    const machine = newMachine({ nic, FAILING: 'address delete*' }, [held]);
    expect(await machine.act('stop')).toEqual({ status: 1, reason: `could not remove ${ip}` });
  });

  test('and a probe do not mistake a failure of ip for a missing address', async () => {
    const machine = newMachine({ FAILING: '*' }, [held]);
    machine.write('proc/net/fib_trie', `|-- ${ip}`, '/32 host LOCAL');
    expect([(await machine.act('stop')).status, (await machine.probe()).status]).toEqual([1, 1]);
    expect((await machine.act('stop')).reason).toContain('is on this node, but the ip command');
    machine.write('proc/net/fib_trie');
    machine.write('kernel');
    expect([(await machine.act('stop')).status, (await machine.probe({ FAILING: '' })).status]).toEqual([0, 7]);
  });

  test.for(['stop', 'migrate_to'])('%s ends arping, but not a process that has reused its pid', async (action) => {
    const machine = newMachine();
    machine.program('kill', 'echo "$4" >>killed');
    machine.write('state/vip-web.pid', '71 72 73');
    machine.write('proc/71/comm', 'arping');
    machine.write('proc/72/comm', 'postgres');
    expect([await machine.act(action), await machine.act(action), machine.read('killed')]).toEqual([
      success,
      success,
      '71\n',
    ]);
  });
});

describe('connections', () => {
  /** The stand-in for `ss` records its filter, and the addresses that the node has at that time. */
  async function withSs(
    ...[parameters, objects]: Parameters<typeof newMachine>
  ): Promise<ReturnType<typeof newMachine>> {
    const machine = newMachine(parameters, objects);
    machine.program('ss', 'echo "$4 with $(grep -c eth0 kernel)" >>resets');
    await machine.act('start');
    return machine;
  }

  test("are reset once in a planned move, before the addresses go, except a real server's", async () => {
    const machine = await withSs({ additional_ips: `${ipv6}/64 192.0.2.7@eth0` }, ['address lo 192.0.2.7/32']);
    expect([await machine.act('migrate_to'), await machine.act('stop'), await machine.act('stop')]).toEqual([
      success,
      success,
      success,
    ]);
    expect(machine.read('resets')).toBe(
      `( src ${ip}/32 or src [${ipv6}/128] or src 192.0.2.7/32 ) and not src 192.0.2.7/32 with 3\n`,
    );
  });

  test.for(['stop', 'migrate_to start stop', 'migrate_to kill'])('are kept by %s', async (actions) => {
    const machine = await withSs();
    for (const action of actions.split(' ')) await machine.act(action);
    expect([machine.read('resets'), machine.kernel()]).toEqual(['', []]);
  });

  test.for(['exit 1', 'exec tail -f /dev/null'])(
    'that cannot be reset (%s) do not keep the address',
    async (script) => {
      const machine = await withSs();
      machine.program('ss', script);
      expect([(await machine.act('migrate_to')).status, (await machine.act('stop')).status, machine.kernel()]).toEqual([
        0,
        0,
        [],
      ]);
    },
  );
});

describe('monitor', () => {
  test.for(['eth0', ''])('with nic="%s" starts no program', async (nic) => {
    const machine = newMachine({ nic, additional_ips: `192.0.2.7 ${ipv6}` });
    machine.track();
    await machine.act('start');
    expect(machine.started()).toHaveLength(nic === '' ? 3 : 2);
    expect([await machine.probe(), await machine.act('monitor'), machine.started()]).toEqual([success, success, []]);
  });

  test('restores a deleted address only if the daemon tracks it, and never in a probe', async () => {
    const machine = newMachine();
    expect(await machine.act('monitor')).toEqual({ status: 7, reason: `${ip} is not on this node` });
    machine.remove('state/vip.tracked');
    expect((await machine.act('monitor')).status).toBe(7);
    machine.track();
    expect([(await machine.probe()).status, machine.kernel()]).toEqual([7, []]);
    expect([(await machine.act('monitor')).status, machine.kernel()]).toEqual([0, [held]]);
  });

  test('does not restore the address after an expired lease, until the next start', async () => {
    const machine = newMachine({}, [held]);
    machine.track();
    expect([await machine.act('kill'), (await machine.act('monitor')).status, machine.kernel()]).toEqual([
      success,
      7,
      [],
    ]);
    await machine.act('start');
    machine.write('kernel');
    expect([(await machine.act('monitor')).status, machine.kernel()]).toEqual([0, [held]]);
  });

  test('fails without a link unless the daemon tracks it, and never brings the interface up', async () => {
    const machine = newMachine({}, [held]);
    machine.write('sys/class/net/eth0/carrier', '0');
    expect(await machine.act('monitor')).toEqual({ status: 1, reason: 'interface eth0 has no link' });
    machine.track();
    machine.write('kernel');
    await machine.act('monitor');
    expect(await machine.act('monitor')).toEqual({ status: 0, reason: 'interface eth0 has no link' });
  });

  test('fails if the kernel has disabled the address', async () => {
    const { status, reason } = await newMachine({ ip: ipv6 }, [`address eth0 ${ipv6}/128 dadfailed`]).act('monitor');
    expect(status).toBe(1);
    expect(reason).toContain('another host');
  });

  test.for(['start', 'reload-agent'])("reports the announcer's finding until the next %s", async (action) => {
    const machine = newMachine({}, [held]);
    machine.write(`${announcement}.finding`, 'duplicate');
    expect(await machine.act('monitor')).toEqual({ status: 190, reason: 'duplicate' });
    expect([await machine.act(action), await machine.act('monitor')]).toEqual([success, success]);
    expect(machine.read(announcement)).toContain(ip);
  });

  test('announces an adopted address once, and only if the daemon tracks it', async () => {
    const machine = newMachine({}, [held]);
    expect([await machine.act('monitor'), machine.read(announcement)]).toEqual([success, '']);
    machine.track();
    expect(await machine.act('monitor')).toEqual(success);
    const request = machine.read(announcement);
    expect(request).toContain(ip);
    expect([await machine.act('monitor'), machine.read(announcement)]).toEqual([success, request]);
  });
});

describe('announcements', () => {
  test('pass from the source of a planned move to its target, while both have the address', async () => {
    const [source, target] = [newMachine(), newMachine({ check_duplicates: 'before' })];
    await source.act('start');
    expect([await source.act('migrate_to'), await target.act('migrate_from')]).toEqual([success, success]);
    expect([source.kernel(), target.kernel(), source.read(announcement)]).toEqual([[held], [held], '']);
    expect(target.read(announcement)).toMatch(/ after \d+ move\n$/u);
  });

  test.for([
    [{}, false],
    [{ arp_count: '1' }, true],
    [{ arp_refresh: '1' }, true],
    [{ check_duplicates: 'after' }, true],
  ] as const)('are requested with only %j enabled: %s', async ([changes, expected]) => {
    const machine = newMachine({ arp_count: '0', check_duplicates: 'never', ...changes });
    expect([await machine.act('migrate_from'), machine.read(announcement) !== '']).toEqual([success, expected]);
  });

  test.for([
    ['there is no daemon', 'announce'],
    ['the request cannot be written', 'once'],
  ] as const)('come from the announcer program, or else from arping, if %s', async ([, mode]) => {
    const machine = newMachine();
    machine.remove('announcements');
    if (mode === 'once') machine.write('announcements', 'not a directory');
    machine.program('node', 'echo "$3" >announced');
    machine.program('arping', ':');
    expect([(await machine.act('start')).status, machine.read('announced'), machine.read('state/vip-web.pid')]).toEqual(
      [0, `${mode}\n`, ''],
    );
    machine.program('node', 'echo there is no koffi; exit 2');
    expect((await machine.act('start')).status).toBe(0);
    expect(machine.read('state/vip-web.pid')).toMatch(/\d+ \d+/u);
  });

  test('that cannot be sent at all degrade the resource', async () => {
    const machine = newMachine();
    machine.remove('announcements');
    const { status, reason } = await machine.act('start');
    expect(status).toBe(0);
    expect(reason).toMatch(/is not announced.*there is no koffi/u);
    expect(await machine.act('monitor')).toEqual({ status: 190, reason });
  });
});
