import { describe, expect, test } from 'vitest';
import { checkAgent, type CheckResult, type Run, standardPlaces } from '../src/index.ts';

const actions = ['start', 'stop', 'monitor', 'meta-data'].map((name) => `<action name="${name}" timeout="30s"/>`);
const description = `<resource-agent name="web"><shortdesc>A web</shortdesc><actions>${actions.join('')}</actions></resource-agent>`;

type Reply = number | Partial<Run>;
/** The effect of each action on the service, and its result. */
type Agent = Readonly<Record<string, (service: { runs: boolean }) => Reply>>;

const good: Agent = {
  'meta-data': () => ({ stdout: description }),
  start: (service) => ((service.runs = true), 0),
  stop: (service) => ((service.runs = false), 0),
  monitor: ({ runs }) => (runs ? 0 : 7),
};

const notStarted = (code: string): Agent => ({
  'meta-data': () => ({ outcome: { type: 'notStarted', code, message: `spawn ${code}` } }),
});

/** The problems that `systole ra test` reports for an agent. */
async function faults(agent: Agent, script = '#!/bin/sh\n'): Promise<readonly CheckResult[]> {
  const service = { runs: false };
  const findings: CheckResult[] = [];
  for await (const finding of checkAgent({
    agent: { class: 'ocf', provider: 'mine', type: 'web' },
    located: { kind: 'ocf', path: '/opt/web' },
    places: standardPlaces({ ra: '/ra', stonith: '/stonith' }),
    parameters: {},
    meta: {},
    node: 'alpha',
    timeoutMs: 60_000,
    script,
    run: (command) => {
      const reply = agent[command.argv[1] ?? '']?.(service) ?? 3;
      const ended = { outcome: { type: 'exited', code: 0 }, stdout: '', stderr: '', durationMs: 1 } as const;
      const more = typeof reply === 'number' ? { outcome: { type: 'exited', code: reply } as const } : reply;
      return Promise.resolve({ ...ended, ...more });
    },
  })) {
    findings.push(finding);
  }
  return findings.filter(({ verdict }) => verdict !== 'kept');
}

test('an agent that follows the contract has no findings', async () => {
  expect(await faults(good)).toEqual([]);
});

describe('each violated rule is reported once, with advice for the author', () => {
  test.for<readonly [fault: string, agent: Agent, checks: readonly string[], advice: RegExp]>([
    [
      'monitor always returns 0',
      { ...good, monitor: () => 0 },
      ['probe before the start', 'initial state'],
      /exit with 7 when it is absent/,
    ],
    [
      'monitor returns 1 for a stopped service',
      { ...good, monitor: ({ runs }) => (runs ? 0 : 1) },
      ['probe before the start', 'probe after the stop'],
      /exit with 7 when the resource is cleanly stopped/,
    ],
    [
      'stop fails when stopped',
      { ...good, stop: (service) => (service.runs ? ((service.runs = false), 0) : 1) },
      ['stop when stopped', 'second stop'],
      /exit with 0 when there is nothing to stop/,
    ],
    [
      'start fails when started',
      { ...good, start: (service) => (service.runs ? 1 : ((service.runs = true), 0)) },
      ['start when started'],
      /exit with 0 when the resource is already running/,
    ],
    ['stop stops nothing', { ...good, stop: () => 0 }, ['probe after the stop'], /call monitor until it returns 7/],
    [
      'start hangs',
      { ...good, start: () => ({ outcome: { type: 'timedOut' } }) },
      ['start'],
      /run start by hand.*longer timeout/,
    ],
    [
      'a service keeps the output of start',
      { ...good, start: (service) => ((service.runs = true), { keepsOutput: true }) },
      ['background processes'],
      />\/dev\/null 2>&1/,
    ],
    ['no description', { ...good, 'meta-data': () => 3 }, ['metadata'], /exit with 0/],
    [
      'a broken description',
      { ...good, 'meta-data': () => ({ stdout: '<resource-agent><a></b></resource-agent>' }) },
      ['metadata'],
      /\/opt\/web meta-data/,
    ],
    [
      'an action that is not known succeeds',
      { ...good, 'no-such-action': () => 0 },
      ['an unknown action'],
      /exit with 3/,
    ],
    ['the program is not executable', notStarted('EACCES'), ['the program'], /^chmod \+x \/opt\/web$/],
  ])('%s', async ([, agent, checks, advice]) => {
    const found = await faults(agent);
    expect(found.map(({ check }) => check)).toEqual(checks);
    expect(found.map((one) => one.advice ?? '').join('\n')).toMatch(advice);
  });

  test('a missing prerequisite ends the test without blaming the agent', async () => {
    const ip = '<parameter name="ip" required="1"><shortdesc>An address</shortdesc></parameter>';
    const needy = description.replace('<actions>', `<parameters>${ip}</parameters><actions>`);
    expect(await faults({ ...good, 'meta-data': () => ({ stdout: needy }) })).toMatchObject([
      { check: 'required parameters', advice: 'systole ra test ocf:mine:web ip=…' },
    ]);
    const checking = description.replace('<actions>', '<actions><action name="validate-all"/>');
    const absent = { ...good, 'meta-data': () => ({ stdout: checking }), 'validate-all': () => 5, start: () => 5 };
    expect((await faults(absent)).map(({ check }) => check)).toEqual(['the managed software']);
    expect((await faults({ ...absent, monitor: () => 0 })).map(({ check }) => check)).toEqual([
      'the managed software',
      'probe without the software',
    ]);
  });

  test('a missing interpreter is named from the first line of the script', async () => {
    const missing = await faults(notStarted('ENOENT'), '#!/bin/nosuch -e\n');
    expect(missing).toMatchObject([
      { text: expect.stringContaining('its interpreter /bin/nosuch is not installed') as string },
    ]);
    const windows = await faults(notStarted('ENOENT'), '#!/bin/sh\r\n');
    expect(windows).toMatchObject([{ advice: String.raw`sed -i 's/\r$//' /opt/web` }]);
  });
});
