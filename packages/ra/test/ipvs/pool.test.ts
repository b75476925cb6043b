import { describe, expect, test } from 'vitest';
import { changes, readHealth } from '../../agents/ipvs/checker/changes.ts';
import { commands, Pool } from '../../agents/ipvs/checker/pool.ts';
import { parseRules } from '../../agents/ipvs/checker/rules.ts';
import { parseTable } from '../../agents/ipvs/checker/table.ts';
import { RulesError } from '../../checks/words.ts';

const service = (directives = '') =>
  parseRules(`
    -A -t 10.0.0.100:80 -s wlc
    check http path=/health every=2s down=2 up=2
    ${directives}
    -a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 3
    -a -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 1
  `).services[0];

function pool(directives = ''): Pool {
  const parsed = service(directives);
  if (parsed === undefined) throw new Error('the ruleset has a service');
  return new Pool(parsed);
}

const first = '10.0.0.11:80';
const second = '10.0.0.12:80';
const fails = { ok: false, reason: 'status 500' };
const passes = { ok: true, reason: 'answers' };
const weights = (of: Pool, now = 0) =>
  Object.fromEntries(of.wanted(now).map(({ address, weight }) => [address, weight]));

const down = (of: Pool, address: string, now = 0) => [
  ...of.report(address, 0, fails, now),
  ...of.report(address, 0, fails, now),
];
const up = (of: Pool, address: string, now = 0) => [
  ...of.report(address, 0, passes, now),
  ...of.report(address, 0, passes, now),
];

describe('a pool of real servers', () => {
  test('removes a server after the configured number of failures, and adds it again after the successes', () => {
    const servers = pool();
    servers.report(first, 0, fails, 0);
    servers.report(first, 0, passes, 0);
    servers.report(first, 0, fails, 0);
    expect(weights(servers)).toEqual({ [first]: 3, [second]: 1 });
    expect(servers.report(first, 0, fails, 0)).toEqual([
      { what: 'down', service: '-t 10.0.0.100:80', server: first, reason: 'status 500' },
    ]);
    expect(weights(servers)).toEqual({ [second]: 1 });
    up(servers, first);
    expect(weights(servers)).toEqual({ [first]: 3, [second]: 1 });
  });

  test('gives a failed server weight 0 with on-down quiesce', () => {
    const servers = pool('on-down quiesce');
    down(servers, first);
    expect(weights(servers)).toEqual({ [first]: 0, [second]: 1 });
  });

  test('uses only the sorry server when too few are up, and reports that', () => {
    const servers = pool('quorum 2\nsorry 127.0.0.1:8080');
    expect(down(servers, first).at(-1)).toMatchObject({ what: 'down', service: '-t 10.0.0.100:80' });
    expect(servers.wanted(0)).toEqual([
      { address: '127.0.0.1:80', weight: 1, line: '-a -t 10.0.0.100:80 -r 127.0.0.1:8080 -g -w 1' },
    ]);
    up(servers, first);
    expect(weights(servers)).toEqual({ [first]: 3, [second]: 1 });
  });

  test('restores a real server that has served as the sorry server', () => {
    const servers = pool(`on-down quiesce\nsorry ${second} -m`);
    down(servers, first);
    down(servers, second);
    const sorry = servers.wanted(0);
    expect(sorry.map(({ address, weight }) => [address, weight])).toEqual([
      [second, 1],
      [first, 0],
    ]);
    up(servers, second);
    expect(commands('-t 10.0.0.100:80', sorry, servers.wanted(0))).toEqual([
      `-e -t 10.0.0.100:80 -r ${second} -g -w 1`,
    ]);
  });

  test('reads attached option values and all kinds of quotes', () => {
    const parsed = parseRules(
      `-A --tcp-service 10.0.0.100:80\n-a -t 10.0.0.100:80 -r 10.0.0.11 -w3\n-a -t 10.0.0.100:80 -r 10.0.0.12 --weight=4\ncheck http contains="a; it's" lacks='b c' path=“/d”`,
    ).services[0];
    expect(parsed?.servers.map(({ weight }) => weight)).toEqual([3, 4]);
    expect(parsed?.servers[1]?.checks[0]?.options).toEqual({ contains: "a; it's", lacks: 'b c', path: '/d' });
  });

  test('changes the quorum state only beyond the hysteresis', () => {
    const servers = pool('quorum 3 hysteresis=1\nsorry 127.0.0.1:8080');
    expect(servers.hasQuorum).toBe(true);
    down(servers, second); // 3 are left
    expect(servers.hasQuorum).toBe(true);
    down(servers, first);
    expect(servers.hasQuorum).toBe(false);
    up(servers, first); // 3 again, 4 are needed to come back
    expect(servers.hasQuorum).toBe(false);
    up(servers, second);
    expect(servers.hasQuorum).toBe(true);
  });

  test('raises the weight of a recovered server gradually', () => {
    const servers = pool('slow-start 10s');
    down(servers, first, 1000);
    up(servers, first, 2000);
    expect(weights(servers, 2000)[first]).toBe(1);
    expect(weights(servers, 7000)[first]).toBe(1); // 3 × 6/10
    expect(weights(servers, 9000)[first]).toBe(2);
    expect(weights(servers, 12_000)[first]).toBe(3);
  });

  test('uses the weight that a script returns', () => {
    const servers = pool();
    servers.report(first, 0, { ...passes, weight: 7 }, 0);
    expect(weights(servers)[first]).toBe(7);
  });

  test('uses the lowest weight from any check, until that check changes it', () => {
    const parsed = parseRules(
      '-A -t 10.0.0.100:80\ncheck tcp\ncheck script run=/load weighted=yes\ncheck file path=/weight\n-a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 9',
    ).services[0];
    if (parsed === undefined) throw new Error('the ruleset has a service');
    const servers = new Pool(parsed);
    servers.report(first, 1, { ...passes, weight: 5 }, 0);
    servers.report(first, 2, { ...passes, weight: 7 }, 0);
    servers.report(first, 0, passes, 0);
    expect(weights(servers)).toEqual({ [first]: 5 });
    servers.report(first, 1, passes, 0);
    expect(weights(servers)).toEqual({ [first]: 7 });
  });

  test('uses the retry interval while a result contradicts the state', () => {
    const servers = pool();
    expect(servers.isInDoubt(first, 0)).toBe(false);
    servers.report(first, 0, fails, 0);
    expect(servers.isInDoubt(first, 0)).toBe(true);
    servers.report(first, 0, fails, 0);
    expect(servers.isInDoubt(first, 0)).toBe(false);
    servers.report(first, 0, passes, 0);
    expect(servers.isInDoubt(first, 0)).toBe(true);
  });

  test('gives a drained server no new connections, and does not count it towards the quorum', () => {
    const servers = pool('quorum 2\nsorry 127.0.0.1:8080');
    servers.drain(second, true);
    expect(weights(servers)).toEqual({ [first]: 3, [second]: 0 });
    expect(servers.drain(first, true)).toMatchObject([{ what: 'down' }]);
    expect(weights(servers)).toEqual({ '127.0.0.1:80': 1 });
    servers.drain(first, false);
    expect(weights(servers)).toEqual({ [first]: 3, [second]: 0 });
  });

  test('keeps quiesced servers beside the sorry server', () => {
    const servers = pool('on-down quiesce\nsorry 10.0.0.9:80 -i --tun-type gre');
    down(servers, first);
    down(servers, second);
    expect(weights(servers)).toEqual({ '10.0.0.9:80': 1, [first]: 0, [second]: 0 });
    expect(servers.wanted(0)[0]?.line).toBe('-a -t 10.0.0.100:80 -r 10.0.0.9:80 -i --tun-type gre -w 1');
  });

  test('reports failed servers with their reasons, and the next checker continues from there', () => {
    const servers = pool();
    expect(servers.describe()).toEqual([]);
    down(servers, first);
    down(servers, second);
    const said = servers.describe();
    expect(said).toEqual([
      'without quorum -t 10.0.0.100:80: the servers that are up have a total weight of 0, and the quorum is 1',
      `${first} of -t 10.0.0.100:80 is down: status 500`,
      `${second} of -t 10.0.0.100:80 is down: status 500`,
    ]);
    const parsed = service();
    if (parsed === undefined) throw new Error('the ruleset has a service');
    const next = new Pool(parsed, readHealth(said)(parsed.name));
    expect(next.describe()).toEqual(said);
    up(next, first);
    expect(weights(next)).toEqual({ [first]: 3 });
  });

  test('starts without servers with down-at-first', () => {
    const servers = pool('down-at-first');
    expect(servers.wanted(0)).toEqual([]);
    up(servers, second);
    expect(weights(servers)).toEqual({ [second]: 1 });
  });
});

describe('the ipvsadm commands', () => {
  test('add, change and remove just what differs', () => {
    const servers = pool();
    const before = servers.wanted(0);
    servers.report(first, 0, { ...passes, weight: 9 }, 0);
    down(servers, second);
    const after = servers.wanted(0);
    expect(commands('-t 10.0.0.100:80', before, after)).toEqual([
      '-e -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 9',
      '-d -t 10.0.0.100:80 -r 10.0.0.12:80',
    ]);
    expect(commands('-t 10.0.0.100:80', after, before)).toEqual([
      '-e -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 3',
      '-a -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 1',
    ]);
    expect(commands('-t 10.0.0.100:80', before, before)).toEqual([]);
  });
});

describe('a changed ruleset', () => {
  test('edits existing entries, adds new ones and deletes removed ones', () => {
    const kernel = [
      '-A -t 10.0.0.100:80 -s wlc',
      '-a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 3',
      '-a -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 1',
      '-A -f 7 -s rr',
    ].join('\n');
    const rules = parseRules(
      '-A -t 10.0.0.100:80 -s rr\n-a -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 5\n-a -t 10.0.0.100:80 -r 10.0.0.13:80 -g -w 1\n-A -u 10.0.0.100:53 -s rr',
    );
    expect(
      changes(
        parseTable(kernel),
        rules.services.map((one) => new Pool(one)),
      ),
    ).toEqual([
      '-D -f 7',
      '-E -t 10.0.0.100:80 -s rr',
      '-e -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 5',
      '-a -t 10.0.0.100:80 -r 10.0.0.13:80 -g -w 1',
      '-d -t 10.0.0.100:80 -r 10.0.0.11:80',
      '-A -u 10.0.0.100:53 -s rr',
    ]);
  });
});

describe('a ruleset', () => {
  test('may be the output of ipvsadm -S, for every kind of service', () => {
    const { services } = parseRules(
      '-A -u 10.0.0.100:53 -s rr -o; -a -u 10.0.0.100:53 -r 10.0.0.11:53 -m -w 1\n-A -f 7 -s sh; -A -t [fd00::1]:80 -s rr -p 300',
    );
    expect(services.map(({ name }) => name)).toEqual(['-u 10.0.0.100:53', '-f 7', '-t [fd00::1]:80']);
    expect(services[0]?.servers[0]).toMatchObject({ address: '10.0.0.11:53', weight: 1, checks: [] });
  });

  test('gives a server its own checks in place of those of the service', () => {
    const { services } = parseRules(
      '-A -t 1.2.3.4:80\ncheck tcp\n-a -t 1.2.3.4:80 -r 1.1.1.1:80\ncheck smtp port=25 timeout=1min',
    );
    expect(services[0]?.checks[0]).toMatchObject({ kind: 'tcp', everyMs: 5000, timeoutMs: 3000, down: 3, up: 1 });
    expect(services[0]?.servers[0]?.checks[0]).toMatchObject({
      kind: 'smtp',
      timeoutMs: 60_000,
      options: { port: '25' },
    });
  });

  test.for<[string, string]>([
    ['check tcp', 'line 1: "check" must follow a service (-A …)'],
    ['-A -s rr', 'line 1: the service is missing: use -t, -u, --sctp-service or -f'],
    ['-a -t 1.2.3.4:80 -r 1.1.1.1:80', 'line 1: the service -t 1.2.3.4:80 has no -A line above its server'],
    ['-A -t 1.2.3.4:80\n-A -t 1.2.3.4:80', 'line 2: the service -t 1.2.3.4:80 is defined twice'],
    [
      '-A -t 1.2.3.4:80\ncheck telnet',
      'line 2: unknown check type "telnet"; the types are tcp, http, https, smtp, submission, ftp, imap, imaps, pop, pops, nntp, ldap, ldaps, mysql, pgsql, redis, sip, dns, udp, ping, script, file',
    ],
    ['-A -t 1.2.3.4:80\ncheck tcp port=high', 'line 2: "high" is not a whole number'],
    ['-A -t 1.2.3.4:80\ncheck http status=2xx', 'line 2: "2xx" is not a list of status codes; write 200-299,304'],
    ['-A -t 1.2.3.4:80\ncheck tcp tls=maybe', 'line 2: "maybe" is not yes or no'],
    ['-A -t 1.2.3.4:80\ncheck tcp down=0', 'line 2: down must be greater than 0'],
    ['-A -f 7\ncheck tcp\n-a -f 7 -r 1.1.1.1', 'line 2: 1.1.1.1 has no port: add port=NUMBER to the check'],
    [
      '-A -t 1.2.3.4:80\n-a -t 1.2.3.4:80 -r 1.1.1.1:80\n-a -t 1.2.3.4:80 -r 1.1.1.1:80',
      'line 3: -t 1.2.3.4:80 already has the server 1.1.1.1:80',
    ],
    ['-A -t 1.2.3.4:80\ncheck tcp every=soon', 'line 2: "soon" is not a time; write 500ms, 5s or 1min'],
    [
      '-A -t 1.2.3.4:80\nfrobnicate',
      'line 2: "frobnicate" is unknown; a statement begins with -A, -a, check, sorry, quorum, on-down, slow-start, down-at-first, maintenance, notify, notify-up or notify-down',
    ],
  ])('that is invalid is refused with the line number: %s', ([text, message]) => {
    expect(() => parseRules(text)).toThrow(new RulesError(Number(message.slice(5, 6)), message.slice(8)));
  });
});
