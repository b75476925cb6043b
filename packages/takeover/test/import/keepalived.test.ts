import { describe, expect, test } from 'vitest';
import { imported, instance, reportOf, rulesOf } from './support.ts';

describe('syntax', () => {
  test('comments, CRLF and braces on their own lines do not change the result', () => {
    const untidy =
      '\uFEFF! top\r\nvrrp_instance web # x\r\n{\r\n\tinterface eth0!x\r\n virtual_router_id 7\r\n virtual_ipaddress\r\n{\r\n10.0.0.7\r\n#10.0.0.8\r\n}}';
    expect(imported({ a: untidy }).configuration).toBe(imported({ a: instance() }).configuration);
  });

  test('conditions, parameters, sequences and includes are expanded for each node', () => {
    const file = `@a $P=120\n@^a $P=90\n$NET=10.1.0\n$MORE= \\\nvirtual_ipaddress_excluded { \\\n~SEQ(N, 2, 2, 6) \${NET}.\${N} \\\n}\n${instance('priority $P\n$MORE\ninclude parts/*.inc')}`;
    const result = imported({ a: file, b: file }, { 'parts/one.inc': 'include two', 'parts/two': '\nbogus 1' });
    expect(result.configuration).toContain('additional_ips="10.1.0.2/32 10.1.0.4/32 10.1.0.6/32"');
    expect(result.configuration).toMatch(/rule 11200: #uname eq a \\\n +rule 10900: #uname eq b/);
    expect(reportOf(result)).toContain('parts/two:2: different: bogus is not a keepalived');
  });

  test.for([
    [instance().slice(0, -2), 'a.conf:1: the block vrrp_instance is not closed'],
    [`${instance()}}`, 'a.conf:7: "}" has no matching'],
    [instance('notify "/bin/x'), 'a.conf:5: a double quote is not closed'],
    [instance('priority high'), 'a.conf:5: priority: expected a number'],
    [instance('priority'), 'a.conf:5: priority requires a value'],
    [instance('priority {{ priority }}'), 'a.conf:5: this is a template'],
    [instance('virtual_ipaddress { 10.0.0.256 }'), 'a.conf:5: "10.0.0.256" is not an IP address'],
    [instance('virtual_ipaddress { 10.0.0.1/33 }'), 'a.conf:5: "10.0.0.1/33" has an invalid prefix'],
    [instance('include a.conf'), 'refers to itself'],
    [instance('$A=${A}x\npriority $A'), 'a.conf:6: an include or parameter refers to itself'],
    [instance('~SEQ(N, 1, 999999999) x'), 'a.conf:5: invalid ~SEQ'],
    [instance() + instance(), 'a.conf:7: vrrp_instance web is defined twice'],
    ['vrrp_instance web {\n}', 'a.conf:1: vrrp_instance web has no virtual_router_id'],
    ['virtual_server group none {\n}', 'a.conf:1: virtual_server_group none is not defined'],
    ['virtual_server 10.0.0.1 80 {\nlb_algo rr;\n}', 'a.conf:1: there is nothing to import: virtual_server is ignored'],
    ['\n\0\0', 'a.conf:2: control character'],
    ['', 'a.conf:1: no vrrp_instance or virtual_server'],
  ])('a malformed file is an error that names the line: %#', ([text = '', message]) => {
    expect(() => imported({ a: text })).toThrow(message);
  });
});

describe('the report', () => {
  test.for([
    ['use_vmac', 'lost: use_vmac'],
    ['include missing.conf', 'lost: no file matches'],
    ['priorty 5', 'different: priorty is not'],
    ['priority 300', 'different: priority 300 is not between'],
    ['track_script { nothing }', 'different: vrrp_script nothing is not defined'],
    ['virtual_ipaddress { 10.0.0.9 noprefixroute }', 'lost: the address option "noprefixroute"'],
    ['virtual_server 10.0.0.7 80 { }', 'lost: virtual_server is ignored in vrrp_instance'],
    ['priority 1\npriority 2', 'known: priority is overridden by line 6'],
  ])('names the line of %s', ([setting, finding]) => {
    expect(reportOf(imported({ a: instance(setting) }))).toContain(`a.conf:5: ${finding}`);
  });

  test('never contains a password, even a misplaced one', () => {
    const result = imported({
      a: `SSL {\npassword hunter2\n}\n${instance('authentication {\nauth_pass hunter2\n}\nauth_pass a}hunter2')}`,
    });
    expect(JSON.stringify(result)).not.toContain('hunter2');
    expect(reportOf(result)).toContain('a.conf:8: known: authentication');
  });

  test('warns of a weight that moves nothing, a database switch, and a script that stops keepalived', () => {
    const file = (priority: number): string =>
      `vrrp_script ok {\nscript /bin/ok\nweight -5\n}\n${instance(`priority ${priority}\ntrack_script { ok }\nnotify_master /bin/promote-mysql`)}`;
    const report = reportOf(
      imported({ a: file(150), b: file(100) }, { '/bin/ok': 'pidof nginx || systemctl stop keepalived' }),
    );
    expect(report).toContain('a.conf:10: known: the weight of ok (-5) does not exceed the difference in priority (50)');
    expect(report).toContain('seem to switch a database');
    expect(report).toContain('a.conf:2: lost: /bin/ok stops keepalived');
  });

  test('gives the command that creates a unicast cluster', () => {
    const result = imported({ a: instance('unicast_peer { 10.0.0.2 }'), b: instance('unicast_peer { 10.0.0.1 }') });
    expect(reportOf(result)).toContain('--nodes a,b --two-node --peers 10.0.0.2,10.0.0.1');
  });
});

describe('instances', () => {
  test('are paired across names, and keep the interface of each node', () => {
    const { resources, configuration } = imported({
      a: instance('', 'one', 1) + instance('', '2', 2),
      b: (instance('', 'second', 2) + instance('', 'first', 1)).replaceAll('eth0', 'ens3'),
    });
    expect(resources.map(({ id, addresses }) => [id, ...addresses])).toEqual([
      ['one', '10.0.0.1'],
      ['vrrp-2', '10.0.0.2'],
    ]);
    expect(configuration).toContain('params 2: rule #uname eq b nic=ens3');
  });

  test('of a sync group become one resource, without their weighted checks', () => {
    const settings =
      'virtual_ipaddress { 10.1.0.1/24 dev eth1 label eth1:x }\nvirtual_routes { src 10.1.0.1 to 10.2.0.0/16 gw 10.1.0.9 }\ntrack_script { ok }';
    const result = imported({
      a: `vrrp_script ok {\nscript /bin/ok\nweight 9\n}\nvrrp_sync_group both { group { one two } }\n${instance('', 'one', 1)}${instance(settings, 'two', 2)}`,
    });
    expect(result.resources.map(({ id }) => id)).toEqual(['both']);
    expect(result.configuration).toContain(
      'additional_ips="10.0.0.2/32 10.1.0.1/24@eth1:x" routes="10.2.0.0/16 via 10.1.0.9 src 10.1.0.1"',
    );
    expect(result.configuration).not.toContain('ocf:systole:check');
  });

  test('keep the timing, user and arguments of their scripts, and shield them from the shell', () => {
    const script = `vrrp_script ok {\nscript "/bin/ok 'a b' $HOME"\ninterval 2\nfall 3\nuser nobody\ninit_fail\n}\n`;
    const { configuration } = imported({
      a: script + instance('track_script { ok }\nnotify_master "/bin/role up"\nnotify /bin/log adm'),
    });
    expect(configuration).toContain(
      `run="/bin/ok 'a b' '$HOME'" user=nobody every=2s timeout=2s down=3 up=1 down-at-first=true`,
    );
    expect(configuration).toContain(
      'master="/bin/role up" any="runuser -u adm -- /bin/log" name=web type=INSTANCE priority=100 conditions=ok link=eth0',
    );
  });

  test('without an address still elect a node for their notify scripts', () => {
    const { configuration } = imported({
      a: 'vrrp_instance cloud {\ninterface eth0\nvirtual_router_id 1\nnotify_master /bin/claim\n}',
    });
    expect(configuration).toContain('inf: cloud-notify-clone:Promoted cloud\n');
    expect(configuration).toContain('rule -inf: link-eth0 ne 1');
  });

  test('do not use a /128 as a source address', () => {
    expect(imported({ a: instance('virtual_ipaddress_excluded { fd00::1 }') }).configuration).toContain(
      'preferred_lft=0',
    );
  });
});

describe('scripts and processes', () => {
  const tracking = (definition: string, others = {}): ReturnType<typeof imported> =>
    imported(
      {
        a: `${definition}\n${instance(`${definition.startsWith('vrrp_script') ? 'track_script' : 'track_process'} { ok }\nnotify /bin/log`)}`,
      },
      others,
    );

  test.for([
    '/usr/bin/pgrep -x keepalived',
    'pidof keepalived',
    'killall -0 keepalived',
    'systemctl is-active --quiet keepalived',
  ])('a check of keepalived itself always passes: %s', (command) =>
    expect(tracking(`vrrp_script ok {\nscript "${command}"\n}`).configuration).toContain('run=true'),
  );

  test.for([
    ['ps -ef | grep -q [k]eepalived || pidof keepalived', true],
    ['kill -0 $(cat /run/keepalived.pid)', true],
    ['pgrep haproxy >>/etc/keepalived/check.log', false],
  ] as const)('a script that looks for keepalived is reported: %s', ([content, isReported]) => {
    const report = reportOf(tracking('vrrp_script ok {\nscript /bin/ok\n}', { '/bin/ok': content }));
    expect(report.includes('lost: /bin/ok tests whether keepalived is running')).toBe(isReported);
  });

  test('param_match initial matches a prefix, and partial whole words', () => {
    const pattern = (match: string): string | undefined =>
      /\^web -c(.*?)'/.exec(
        tracking(`vrrp_track_process ok {\nprocess web -c\nparam_match ${match}\n}`).configuration,
      )?.[1];
    expect([pattern('initial'), pattern('partial')]).toEqual(['', '( |$)']);
  });

  test('the general notify script gets the effective priority', () => {
    expect(tracking('vrrp_script ok {\nscript /bin/ok\nweight -20\n}').configuration).toMatch(/weights="?ok=0:-20/);
  });
});

describe('virtual servers', () => {
  test('that exceed the size of one parameter are divided among resources', () => {
    const server = (host: number): string =>
      `real_server 10.2.0.${host} 80 {\nMISC_CHECK {\nmisc_path "/bin/ok ${host}"\n}\n}\n`;
    const servers = Array.from({ length: 20 }, (_, host) => server(host + 1)).join('');
    const file = Array.from({ length: 50 }, (_, index) => `virtual_server 10.1.0.${index} 80 {\n${servers}}\n`).join(
      '',
    );
    const { configuration } = imported({ a: file });
    expect([/ocf:systole:ipvs/g, / -a -u /g].map((pattern) => configuration.match(pattern)?.length)).toEqual([3, 1000]);
  });

  test("get keepalived's defaults, and groups are expanded", () => {
    const file =
      'virtual_server_group g {\n10.0.0.1-2 80\n}\nvirtual_server group g {\nprotocol TCP\nreal_server 10.1.0.1 {\nTCP_CHECK {\n}\n}\n}';
    expect(rulesOf(imported({ a: file }))).toEqual(
      ['10.0.0.1:80', '10.0.0.2:80'].flatMap((service) => [
        `-A -t ${service} -s wlc`,
        'check tcp every=60s timeout=5s down=2 retry=1s warmup=60s',
        `-a -t ${service} -r 10.1.0.1:80 -m -w 1`,
      ]),
    );
  });

  test('pass their settings down to the checks', () => {
    const file = `virtual_server fd00::1 443 {
      protocol TCP\nlb_algo sh\nsh-port\nlb_kind DR\npersistence_timeout\ndelay_loop 0.5\nretry 2\nvirtualhost example.org\ninhibit_on_failure\nalpha\nquorum 2
      sorry_server ::1
      quorum_down "/bin/route 'no quorum'"
      real_server fd00::2 443 { weight 3\nSSL_GET { url { path /a\nstatus_code 200 301-302\nregex "a;\\-b" } } }
      real_server fd00::3 443 { notify_up /bin/back adm\nMISC_CHECK { misc_path "/bin/ok http://x/?y" } }
    }`;
    expect(rulesOf(imported({ a: file }))).toEqual([
      '-A -t [fd00::1]:443 -s sh -b sh-port -p 360',
      'on-down quiesce',
      'down-at-first',
      'quorum 2 hysteresis=0',
      'sorry [::1]:443 -g',
      'notify-down /bin/route "no quorum"',
      '-a -t [fd00::1]:443 -r [fd00::2]:443 -g -w 3',
      String.raw`check https path=/a status=200,301-302 contains=a\x3b\x2db host=example.org client=keepalived every=500ms timeout=5s down=3 retry=3s warmup=500ms`,
      '-a -t [fd00::1]:443 -r [fd00::3]:443 -g -w 1',
      'notify-up runuser -u adm -- /bin/back',
      'check script run="/bin/ok http://x/?y" arguments=no weighted=no client=keepalived every=500ms timeout=500ms down=3 retry=1s warmup=500ms',
    ]);
  });
});

test.each([
  ['/usr/bin/curl -f http://localhost:8008/primary', true],
  ['/usr/local/bin/is_leader.sh', true],
  ['/usr/local/bin/nginx-master-alive', false],
])('the script %s is a role check: %s', (command, isRoleCheck) => {
  const file = `vrrp_script chk {\nscript "${command}"\n}\n${instance('track_script {\nchk\n}')}`;
  expect(imported({ a: file }).configuration.includes('role-check=true')).toBe(isRoleCheck);
});

test('an import leaves fencing alone, and declares that notify scripts do not need it', () => {
  const { configuration } = imported({ a: instance('notify /bin/true') });
  expect(configuration).not.toContain('fencing-enabled');
  expect(configuration).toContain('promotable=true requires=nothing');
});
