/** Runs the contract checks on the bundled agents, on some third-party agents, and on deliberately broken ones. */
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { tryRun } from '../../../test/lab/command.ts';
import { ownPlaces } from '../../../test/support/executor.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { root } from '../../../test/support/repository.ts';
import { runCommand } from '../../../test/support/run-command.ts';
import { installFor, shells } from '../../../test/support/shells.ts';
import { type AgentCommand, type AgentName, checkAgent, type CheckResult, locateAgent } from '../src/index.ts';
import { parseAgentName } from '../test/parse-agent-name.ts';

const places = ownPlaces();
let work = '';

beforeAll(() => {
  work = mkdtempSync(join(tmpdir(), 'systole-contract-'));
});
afterAll(() => {
  rmSync(work, { recursive: true, force: true });
});

interface Options {
  readonly parameters?: Readonly<Record<string, string>>;
  readonly meta?: Readonly<Record<string, string>>;
  /** A command prefix, for running the agent in a namespace. */
  readonly inside?: readonly string[];
  readonly folders?: readonly string[];
  /** Replaces the directory of the bundled agents. */
  readonly own?: string;
}

async function findings(
  name: string,
  { parameters = {}, meta = {}, inside = [], folders = [], own = places.own }: Options = {},
): Promise<readonly CheckResult[]> {
  const parsed = parseAgentName(name);
  if (!parsed.ok) throw new Error(parsed.error);
  const agent: AgentName = parsed.value;
  const all = { ...places, own, node: process.execPath, ocf: [...folders, ...places.ocf] };
  const located = locateAgent(agent, all, (paths) => paths.find((path) => existsSync(path)));
  if (located === undefined) throw new Error(`${name} is not installed`);
  // A deliberately broken agent may be left running, so each trial has its own state.
  const state = mkdtempSync(join(work, 'state-'));
  const run = (command: AgentCommand, timeoutMs: number): ReturnType<typeof runCommand> =>
    runCommand(
      {
        ...command,
        argv: [...inside, ...command.argv],
        environment: { HA_RSCTMP: state, ...command.environment },
      },
      timeoutMs,
    );
  const script = located.kind === 'lsb' ? readFileSync(located.path, 'utf8') : '';
  const trial = { agent, located, places: all, parameters, meta, node: 'local', timeoutMs: 20_000, run, script };
  return Array.fromAsync(checkAgent(trial));
}

const broken = (all: readonly CheckResult[]): readonly string[] =>
  all.filter(({ verdict }) => verdict !== 'kept').map(({ check, text }) => `${check}: ${text}`);

describe('the bundled agents follow the contract', () => {
  test('dummy', async () => {
    const all = await findings('ocf:systole:dummy');
    expect(broken(all)).toEqual([]);
    expect(all.length).toBeGreaterThanOrEqual(14);
  });

  test('stateful, promoted and demoted', async () => {
    expect(broken(await findings('ocf:systole:stateful', { meta: { promotable: 'true' } }))).toEqual([]);
  });

  test('through systole ra test', { timeout: 60_000 }, async () => {
    const shell = join(root, 'packages', 'cli', 'bin', 'systole.js');
    const environment = { ...process.env, HA_RSCTMP: work };
    for (const words of [['ocf:systole:dummy'], ['ocf:systole:stateful', 'promotable=true']]) {
      const { code, stdout } = await tryRun([process.execPath, shell, 'ra', 'test', ...words], { environment });
      expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining('passed all checks') as string });
    }
    const broken = await tryRun([process.execPath, shell, 'ra', 'test', 'ocf:systole:dummy', 'fail_on=stop'], {
      environment,
    });
    expect(broken.code).toBe(1);
  });

  const network = needs('root', 'ip');
  const namespace = `systole-contract-${process.pid}`;

  test('realserver', skipIf(network.unmet), async () => {
    execFileSync('ip', ['netns', 'add', namespace]);
    try {
      const inside = ['ip', 'netns', 'exec', namespace];
      execFileSync('ip', ['-n', namespace, 'link', 'set', 'lo', 'up']);
      const parameters = { ip: '10.77.7.7 fd77::7' };
      expect(broken(await findings('ocf:systole:realserver', { parameters, inside }))).toEqual([]);
    } finally {
      execFileSync('ip', ['netns', 'delete', namespace]);
    }
  });

  test.for([
    ['IPv4', { ip: '10.77.7.7', cidr_netmask: '24', nic: 'link0' }],
    ['IPv4 without a netmask', { ip: '10.77.7.8', nic: 'link0' }],
    ['an interface found by its route', { ip: '10.77.7.9', cidr_netmask: '24' }],
    ['IPv6', { ip: 'fd77::7', cidr_netmask: '64', nic: 'link0' }],
    ['duplicate detection before the start', { ip: '10.77.7.10', nic: 'link0', check_duplicates: 'before' }],
    [
      'IPv6 duplicate detection before the start',
      { ip: 'fd77::8', cidr_netmask: '64', nic: 'link0', check_duplicates: 'before' },
    ],
    ['a label, and periodic announcements', { ip: '10.77.7.11', nic: 'link0', label: 'link0:vip', arp_refresh: '1' }],
  ] as const)('vip with %s', { ...skipIf(network.unmet), timeout: 120_000 }, async ([, parameters]) => {
    execFileSync('ip', ['netns', 'add', namespace]);
    try {
      const inside = ['ip', 'netns', 'exec', namespace];
      const [program = '', ...first] = inside;
      const ip = (...words: readonly string[]): void => {
        execFileSync(program, [...first, 'ip', ...words]);
      };
      ip('link', 'add', 'link0', 'type', 'veth', 'peer', 'name', 'link1');
      ip('link', 'set', 'link1', 'up');
      ip('link', 'set', 'link0', 'up');
      ip('address', 'add', '10.77.7.1/24', 'dev', 'link0');
      expect(broken(await findings('ocf:systole:vip', { parameters, inside }))).toEqual([]);
    } finally {
      execFileSync('ip', ['netns', 'delete', namespace]);
    }
  });
});

for (const shell of shells)
  describe(`the bundled agents under ${shell.name}`, { ...skipIf(shell.unmet), timeout: 120_000 }, () => {
    const own = (): string => join(work, shell.name, 'ra/agents');
    beforeAll(() => installFor(shell.name, join(work, shell.name)));

    test.for([
      ['dummy', {}, {}],
      ['stateful', {}, { promotable: 'true' }],
      ['check', { run: 'exit 7' }, {}],
      ['notify', { any: 'true', link: 'lo' }, { promotable: 'true' }],
    ] as const)('%s follows the contract', async ([name, parameters, meta]) => {
      expect(broken(await findings(`ocf:systole:${name}`, { parameters, meta, own: own() }))).toEqual([]);
    });

    const network = needs('root', 'ip');

    test.for([
      ['realserver', { ip: '10.77.7.7 fd77::7' }],
      ['vip', { ip: '10.77.7.7', cidr_netmask: '24', nic: 'link0', additional_ips: '10.77.7.8/24 fd77::8/64' }],
    ] as const)('%s follows the contract', skipIf(network.unmet), async ([name, parameters]) => {
      const namespace = `systole-shell-${process.pid}`;
      execFileSync('ip', ['netns', 'add', namespace]);
      try {
        const input =
          'link add link0 type veth peer name link1\nlink set link0 up\nlink set link1 up\nlink set lo up\n';
        execFileSync('ip', ['-n', namespace, '-batch', '-'], { input });
        const inside = ['ip', 'netns', 'exec', namespace];
        expect(broken(await findings(`ocf:systole:${name}`, { parameters, inside, own: own() }))).toEqual([]);
      } finally {
        execFileSync('ip', ['netns', 'delete', namespace]);
      }
    });
  });

describe('third-party agents follow the contract', () => {
  test.for([
    ['ocf:heartbeat:Dummy', {}],
    ['ocf:pacemaker:Dummy', {}],
    ['ocf:heartbeat:symlink', { target: '/etc/hostname', link: '/tmp/systole-contract-link' }],
  ] as const)(
    '%s',
    {
      ...skipIf(needs('/usr/lib/ocf/resource.d/heartbeat/Dummy', '/usr/lib/ocf/resource.d/pacemaker/Dummy').unmet),
      timeout: 60_000,
    },
    async ([name, parameters]) => {
      const all = await findings(name, { parameters });
      expect(all.filter(({ verdict }) => verdict === 'broken')).toEqual([]);
    },
  );
});

describe('the checks detect an agent', () => {
  const agent = (name: string, body: string): Options => {
    const folder = join(work, 'broken');
    mkdirSync(join(folder, 'trial'), { recursive: true });
    const state = join(work, `${name}.state`);
    writeFileSync(join(folder, 'trial', name), `#!/bin/sh\nstate=${state}\n${body}\n`);
    chmodSync(join(folder, 'trial', name), 0o755);
    return { folders: [folder] };
  };
  const metadata = `meta-data) echo '<resource-agent name="x"><parameters/><actions/></resource-agent>' ;;`;

  test('that reports a stopped resource as running', async () => {
    const all = await findings('ocf:trial:always', agent('always', `case $1 in ${metadata} *) exit 0 ;; esac`));
    expect(
      broken(all).some((text) => text.startsWith('probe before the start: ok (0); expected not running (7)')),
    ).toBe(true);
    expect(all.at(-1)?.check).toBe('initial state');
  });

  test('that cannot be stopped twice', async () => {
    const body = `case $1 in ${metadata} start) : >$state ;; stop) rm $state || exit 1 ;; monitor) [ -e $state ] || exit 7 ;; *) exit 3 ;; esac`;
    const checks = broken(await findings('ocf:trial:once', agent('once', body)));
    expect(checks.some((text) => text.startsWith('stop when stopped: error (1)'))).toBe(true);
  });

  test('that returns from start too early', async () => {
    const body = `case $1 in ${metadata} start) (sleep 1; : >$state) >/dev/null 2>&1 & ;; stop) sleep 1.2; rm -f $state ;; monitor) [ -e $state ] || exit 7 ;; *) exit 3 ;; esac`;
    const checks = broken(await findings('ocf:trial:early', agent('early', body)));
    expect(checks.some((text) => text.startsWith('monitor right after start: not running (7)'))).toBe(true);
  });

  test('that prints invalid metadata', async () => {
    const body = `case $1 in meta-data) echo nothing ;; start) : >$state ;; stop) rm -f $state ;; monitor) [ -e $state ] || exit 7 ;; *) exit 3 ;; esac`;
    expect(broken(await findings('ocf:trial:mute', agent('mute', body)))).toEqual([
      expect.stringContaining('metadata: the agent printed no XML'),
    ]);
  });
});
