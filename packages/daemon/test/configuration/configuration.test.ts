import { describe, expect, test } from 'vitest';
import { readConfiguration } from '../../src/configuration/configuration.ts';

const least = 'cluster: demo\nnode: n1\nlinks:\n  - address: 10.0.0.1\n    multicast: 239.255.1.1\n';

function problems(content: string): readonly string[] {
  const read = readConfiguration(content, '/etc/systole/systole.yaml');
  return read.ok ? [] : read.error;
}

describe('the configuration file', () => {
  test('may have an empty section inside another', () => {
    expect(problems(`${least}quorum:\n  device:\n`)).toEqual([]);
  });

  test.for(['quorum:', 'timing:\n  # profile: wan', 'console:', 'disks:', 'api:', 'agents:'])(
    'an empty section means the same as an absent one: %j',
    (section) => {
      const path = '/etc/systole/systole.yaml';
      expect(readConfiguration(`${least}${section}\n`, path)).toEqual(readConfiguration(least, path));
    },
  );

  test('requires a cluster name and a link; everything else has a default', () => {
    const read = readConfiguration(least, '/etc/systole/systole.yaml');
    expect(read).toMatchObject({
      ok: true,
      value: {
        node: 'n1',
        nodes: ['n1'],
        state: '/var/lib/systole',
        socket: '/run/systole/systole.sock',
        timing: { heartbeatMs: 50, suspectMs: 350 },
        links: [{ port: 5405, ttl: 1, mode: 'auto', isLoopback: false }],
      },
    });
  });

  test('can use Corosync instead of links, with timeouts that allow for its ring changes', () => {
    const over = least.replace(/links:[^]*/, 'messaging: corosync\n');
    expect(readConfiguration(over, 'x')).toMatchObject({
      ok: true,
      value: { isOverCorosync: true, links: [], timing: { heartbeatMs: 500, suspectMs: 15_000 } },
    });
    expect(readConfiguration(`${over}timing: { suspect: 4s }\n`, 'x')).toMatchObject({
      ok: true,
      value: { timing: { heartbeatMs: 500, suspectMs: 4000 } },
    });
    expect(problems(`${least}messaging: corosync\n`)).toEqual([expect.stringContaining('remove one of the two')]);
    expect(problems('cluster: demo\nnode: n1\n')).toEqual([expect.stringContaining('must have links')]);
  });

  test('may be JSON', () => {
    const content = JSON.stringify({
      cluster: 'demo',
      node: 'n1',
      links: [{ interface: 'eth0', peers: ['10.0.0.2'] }],
    });
    expect(readConfiguration(content, 'x.json')).toMatchObject({ ok: true, value: { links: [{ mode: 'unicast' }] } });
  });

  test('resolves paths relative to its own directory', () => {
    const read = readConfiguration(`${least}state: data\nkey: ../key\n`, '/srv/cluster/n1/systole.yaml');
    expect(read).toMatchObject({ ok: true, value: { state: '/srv/cluster/n1/data', key: '/srv/cluster/key' } });
  });

  test('is rejected for an unknown setting, with its name and line', () => {
    expect(problems(`${least}tokens: 1000\n`)).toEqual([
      expect.stringMatching(
        /^\/etc\/systole\/systole\.yaml:6: the file has no setting "tokens"; valid settings are cluster, /,
      ),
    ]);
    expect(problems(least.replace('    multicast', '    multicats'))[0]).toMatch(
      /^\/etc\/systole\/systole\.yaml:5: links.0 has no setting "multicats"; did you mean "multicast"/,
    );
  });

  test('is rejected if a link has no destination', () => {
    expect(problems('cluster: demo\nnode: n1\nlinks:\n  - address: 10.0.0.1\n')).toEqual([
      '/etc/systole/systole.yaml:4: links.0 needs a multicast group or peers',
    ]);
  });

  test('is rejected if anything but a comment is not UTF-8', () => {
    const savedAs = (encoding: BufferEncoding, text: string) => problems(Buffer.from(text, encoding).toString());
    expect(savedAs('latin1', `${least}state: /srv/zürich\n`)).toEqual([
      expect.stringContaining(':6: the text is not UTF-8'),
    ]);
    expect(savedAs('utf16le', `\ufeff${least}`)).toEqual([expect.stringContaining(':1: the text is not UTF-8')]);
    expect(savedAs('latin1', `# Zürich\n${least}state: /srv # Zürich\n`)).toEqual([]);
  });

  test('is rejected if it is not valid YAML', () => {
    expect(problems('cluster: [demo\n')[0]).toMatch(/systole\.yaml:\d/);
  });

  test.for([
    ['fast', 150],
    ['lan', 350],
    ['custom', 350],
    ['wan', 1500],
  ] as const)('supports the timing profile %s', ([profile, suspectMs]) => {
    expect(readConfiguration(`${least}timing: { profile: ${profile} }\n`, 'x')).toMatchObject({
      value: { timing: { suspectMs } },
    });
  });

  test('accepts custom timing, unless a single lost heartbeat would make a node suspect', () => {
    const custom = readConfiguration(
      `${least}timing: { profile: custom, heartbeat: 100, suspect: 1s, suspect_max: 3s }\n`,
      'x',
    );
    expect(custom).toMatchObject({
      ok: true,
      value: { timing: { heartbeatMs: 100, suspectMs: 1000, suspectMaxMs: 3000 } },
    });
    expect(problems(`${least}timing: { heartbeat: 100, suspect: 150 }\n`)[0]).toMatch(
      /:6: timing.suspect is 150 ms, and must be at least 300 ms/,
    );
  });
});

describe('an error in the configuration file', () => {
  test.for([
    ['timing: { profile: LAN }', 'timing.profile must be lan, wan, fast, or custom, not "LAN"; did you mean lan?'],
    ['timing: { suspect: 0.5s }', 'fractions are not supported; write 500ms'],
    ['timing: { suspect: "500" }', 'seconds in quotes but milliseconds without them; add a unit, as in 500ms'],
    ['state:', 'state has no value'],
    ['wire_name: 2024', 'wire_name must be text; put 2024 in quotes'],
    ['message_max: "65536"', 'remove the quotes'],
    ['realtime: no', 'realtime must be true or false, not "no"'],
    ['state: “/var/lib/systole”', 'typographic quotes'],
    ['nodes: [n1.example.com, n2.example.com]', 'this node is called n1, so it would be counted twice'],
    ['nodes: [N1, N2]', 'this node is called n1'],
    [`nodes: [${Array.from({ length: 32 }, (_, index) => `m${index}`).join()}]`, 'at most 32 members'],
    ['quorum: { votes: { N1: 2 } }', 'quorum.votes.N1 does not name a node; did you mean n1?'],
    ['quorum: { device: { arbiter: ["10.0.0.9:99999"] } }', 'must be HOST or HOST:PORT'],
    ['  - { address: 10.0.1.1/24, multicast: 239.1.1.1 }', 'remove /24'],
    ['  - { address: 10.0.1.256, multicast: 239.1.1.1 }', 'must be an IP address or a host name'],
    ['  - { address: 10.0.1.1, multicast: 10.0.1.2 }', 'must be a multicast address'],
    ['  - { address: 10.0.1.1, multicast: "ff05::1" }', 'is an IPv6 address'],
    ['cluster: again', 'invalid YAML: Map keys must be unique'],
  ] as const)('%s is reported once, with its line and cause', ([line, cause]) => {
    expect(problems(`${least}${line}\n`)).toEqual([expect.stringContaining(cause)]);
    expect(problems(`${least}${line}\n`)[0]).toContain('systole.yaml:6: ');
  });

  test.for([
    ['10', 10, 0],
    ['"10"', 10, 0],
    ['10s', 10, 0],
    ['5000', 5, 1],
    ['1500ms', 2, 1],
  ] as const)('watchdog_timeout: %s is %i s', ([written, watchdogS, warnings]) => {
    const read = readConfiguration(`${least}watchdog_timeout: ${written}\n`, 'x');
    expect(read).toMatchObject({ value: { watchdogS, warnings: { length: warnings } } });
  });
});
