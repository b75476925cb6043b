import { type Alert, emptyCib } from '@systole/cib';
import { epoch, instant, type ProcessEnded, type StartProcess } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { Alerts, type AlertsInput } from '../src/alerts.ts';
import type { AlertsEffect } from '../src/context.ts';
import type { NotifiableEvent } from '../src/notifiable-event.ts';

const at = epoch(Date.parse('2026-03-01T09:08:07.065Z'));

const pairs = (id: string, values: Readonly<Record<string, string>>): Alert['meta'] => [
  { id, pairs: Object.entries(values).map(([name, value]) => ({ id: `${id}-${name}`, name, value })) },
];

const alert = (id: string, more: Partial<Alert> = {}): Alert => ({
  id,
  path: `/usr/bin/${id}`,
  meta: [],
  parameters: [],
  recipients: [],
  ...more,
});
const to = (value: string, meta: Readonly<Record<string, string>> = {}): Alert['recipients'][number] => ({
  id: value,
  value,
  meta: pairs(`${value}-meta`, meta),
  parameters: [],
});

const lost: NotifiableEvent = { kind: 'node', id: '5.0.0', node: 'n2', state: 'lost', at };
const ended = (node: string, record: object = {}, expectedExitCode = 0): NotifiableEvent => ({
  kind: 'resource',
  id: '5.7.0',
  node,
  resource: 'web',
  record: {
    id: 'web_monitor_10000',
    operation: 'monitor',
    intervalMs: 10_000,
    callId: 3,
    exitCode: 7,
    status: 0,
    execMs: 12,
    ...record,
  },
  expectedExitCode,
  hasSucceeded: false,
  at,
});
const attribute = (name: string, value: string | null = '1'): NotifiableEvent => ({
  kind: 'attribute',
  id: '5.8.1',
  node: 'n2',
  name,
  value,
  at,
});

/** The alert subsystem of node n1, with a manual clock and processes that exit on request. */
class AlertTest {
  now = 1000;
  isDc = false;
  readonly started: StartProcess[] = [];
  readonly reports: string[] = [];
  readonly answers: unknown[] = [];
  timerAt: number | undefined;
  readonly alerts: Alerts;

  constructor(...alerts: readonly Alert[]) {
    const cib = { ...emptyCib, configuration: { ...emptyCib.configuration, alerts } };
    this.alerts = new Alerts({
      self: 'n1',
      incarnation: 1,
      clusterName: 'test',
      timeZone: 'UTC',
      places: { socket: '/run/socket' },
      wallClock: () => epoch(Date.parse('2026-03-01T09:00:00Z')),
      cib: () => cib,
      isDc: () => this.isDc,
      hasQuorum: () => true,
      isLeaving: () => false,
    });
  }

  happens(...events: readonly NotifiableEvent[]): void {
    for (const { at: when, ...event } of events) {
      if (event.kind === 'fencing') this.give({ type: 'fencingAnnounced', fencing: event.fencing, at: when });
      else this.give({ type: 'happened', event, at: when });
    }
  }

  give(input: AlertsInput): void {
    for (const effect of this.alerts.step(input, instant(this.now))) this.#take(effect);
  }

  wait(ms: number): void {
    this.now += ms;
    if (this.timerAt === undefined || this.timerAt > this.now) return;
    this.timerAt = undefined;
    this.give({ type: 'timerExpired', id: 'alerts.next' });
  }

  end(index: number, outcome: ProcessEnded['outcome'] = { type: 'exited', code: 0 }, stderr = ''): void {
    const id = this.started[index]?.id ?? '';
    this.give({ type: 'processEnded', id, outcome, stdout: '', stderr, startedAt: at, durationMs: 5 });
  }

  get recipients(): readonly (string | undefined)[] {
    return this.started.map(({ environment }) => environment['CRM_alert_recipient']);
  }

  #take(effect: AlertsEffect): void {
    if (effect.type === 'startProcess') this.started.push(effect);
    else if (effect.type === 'report') this.reports.push(`${effect.event}: ${effect.text}`);
    else if (effect.type === 'answer') this.answers.push(effect.answer);
    else if (effect.type === 'startTimer') this.timerAt = this.now + effect.delayMs;
  }
}

describe('an alert agent receives', () => {
  test("node events in Pacemaker's variables", () => {
    const trial = new AlertTest(
      alert('ops', {
        parameters: pairs('p', { debug: 'true', PATH: '/tmp', CRM_alert_kind: 'none', LD_PRELOAD: 'x', 'a-b': '1' }),
        recipients: [to('me@example.com', { 'timestamp-format': '%F %H:%M:%S.%2N', timeout: '5s' })],
      }),
    );
    trial.happens(lost);
    expect(trial.started).toMatchObject([{ argv: ['/usr/bin/ops'], timeoutMs: 5000, isUnprivileged: true, stdin: '' }]);
    expect(trial.started[0]?.environment).toEqual({
      CRM_alert_kind: 'node',
      CRM_alert_version: '3.0.2',
      CRM_alert_recipient: 'me@example.com',
      CRM_alert_node: 'n2',
      CRM_alert_nodeid: expect.stringMatching(/^\d+$/) as string,
      CRM_alert_desc: 'lost',
      CRM_alert_node_sequence: '1',
      CRM_alert_timestamp: '2026-03-01 09:08:07.06',
      CRM_alert_timestamp_epoch: String(Math.floor(at / 1000)),
      CRM_alert_timestamp_usec: '065000',
      SYSTOLE_alert_id: '5.0.0',
      SYSTOLE_NODE_NAME: 'n1',
      SYSTOLE_SOCKET: '/run/socket',
      debug: 'true',
    });
  });

  test('operations of its own node, with exit codes and descriptions', () => {
    const trial = new AlertTest(alert('ops'));
    trial.happens(ended('n2'), ended('n1'), ended('n1', { status: 2, exitCode: 1, execMs: 20_000 }));
    trial.end(0);
    expect(trial.started.map(({ environment }) => environment)).toMatchObject([
      {
        CRM_alert_kind: 'resource',
        CRM_alert_rsc: 'web',
        CRM_alert_task: 'monitor',
        CRM_alert_interval: '10000',
        CRM_alert_desc: 'Not running',
        CRM_alert_rc: '7',
        CRM_alert_target_rc: '0',
        CRM_alert_status: '0',
        CRM_alert_exec_time: '12',
        CRM_alert_recipient: '',
      },
      { CRM_alert_desc: 'Timed out', CRM_alert_status: '2', CRM_alert_node_sequence: '2' },
    ]);
  });

  test('fencing results, both successful and failed', () => {
    const trial = new AlertTest(alert('ops'));
    const fencing = {
      id: 'f1',
      target: 'n2',
      action: 'reboot',
      devices: ['power'],
      executor: 'n3',
      originator: 'n1',
      client: 'te',
      startedAt: at,
      reason: 'no answer',
    } as const;
    trial.happens({ kind: 'fencing', id: 'f1', node: 'n2', at, fencing: { ...fencing, state: 'ok', outcome: 'ok' } });
    trial.end(0);
    trial.happens({
      kind: 'fencing',
      id: 'f1',
      node: 'n2',
      at,
      fencing: { ...fencing, state: 'failed', outcome: 'timedOut' },
    });
    expect(trial.started.map(({ environment }) => environment)).toMatchObject([
      {
        CRM_alert_task: 'reboot',
        CRM_alert_rc: '0',
        CRM_alert_desc: 'Operation reboot of n2 by n3 for te@n1: OK (ref=f1)',
      },
      { CRM_alert_rc: '-62', CRM_alert_desc: 'Operation reboot of n2 by n3 for te@n1: Timed out (no answer) (ref=f1)' },
    ]);
  });

  test('nothing for probes with the expected result, or for a member that rejoins without having left', () => {
    const trial = new AlertTest(alert('ops'));
    trial.happens(ended('n1', { intervalMs: 0 }, 7));
    const joined: NotifiableEvent = { kind: 'node', id: '6.1.0', node: 'n2', state: 'member', at };
    trial.happens(joined, { ...joined, id: '7.1.0' });
    expect(trial.started).toHaveLength(1);
    trial.end(0);
    trial.happens(ended('n1', { intervalMs: 0, exitCode: 0 }, 7));
    expect(trial.started.at(-1)?.environment).toMatchObject({ CRM_alert_rc: '0', CRM_alert_target_rc: '7' });
  });
});

describe('an alert', () => {
  test('notifies all its recipients except disabled ones', () => {
    const off = pairs('m', { enabled: 'false' });
    const trial = new AlertTest(
      alert('a', { recipients: [to('one'), to('two', { enabled: 'no' }), to('three')] }),
      alert('b', { meta: off, recipients: [to('four', { enabled: 'true' })] }),
    );
    trial.happens(lost);
    expect(trial.recipients).toEqual(['one', 'three']);
  });

  test('sends only the selected events, and attribute changes only if selected explicitly', () => {
    const select = { nodes: false, fencing: false, resources: false };
    const trial = new AlertTest(
      alert('all'),
      alert('empty', { select }),
      alert('resources', { select: { ...select, resources: true } }),
      alert('standby', { select: { ...select, attributes: [{ name: 'standby' }] } }),
      alert('attributes', { select: { ...select, attributes: [] } }),
    );
    const programs = (event: NotifiableEvent): readonly (string | undefined)[] => {
      const before = trial.started.length;
      trial.happens(event);
      const begun = trial.started.slice(before);
      for (const index of begun.keys()) trial.end(before + index);
      return begun.map(({ argv }) => argv[0]?.replace('/usr/bin/', ''));
    };
    expect(programs(lost)).toEqual(['all', 'empty']);
    expect(programs(ended('n1'))).toEqual(['all', 'empty', 'resources']);
    expect(programs(attribute('standby'))).toEqual([]); // the DC reports them
    trial.isDc = true;
    expect(programs(attribute('standby'))).toEqual(['standby', 'attributes']);
    expect(programs(attribute('pingd', null))).toEqual(['attributes']);
    expect(trial.started.at(-1)?.environment).toMatchObject({
      CRM_alert_attribute_name: 'pingd',
      CRM_alert_attribute_value: '',
    });
  });
});

describe('a recipient', () => {
  test('is notified sequentially', () => {
    const trial = new AlertTest(alert('a'));
    trial.happens(ended('n1'), ended('n1'), ended('n1'));
    expect(trial.started).toHaveLength(1);
    trial.end(0);
    expect(trial.started).toHaveLength(2);
    expect(trial.started.map(({ environment }) => environment['CRM_alert_node_sequence'])).toEqual(['1', '2']);
  });

  test('that hangs does not delay other recipients, and delays its own next notification by at most a second', () => {
    const trial = new AlertTest(alert('a', { recipients: [to('dead'), to('well')] }));
    for (let count = 0; count < 10; count++) trial.happens(ended('n1'));
    for (let index = 0; index < trial.started.length; index++) if (trial.recipients[index] === 'well') trial.end(index);
    expect(trial.recipients.filter((one) => one === 'well')).toHaveLength(10);
    expect(trial.recipients.filter((one) => one === 'dead')).toHaveLength(1);
    trial.wait(999);
    expect(trial.recipients.filter((one) => one === 'dead')).toHaveLength(1);
    for (let seconds = 0; seconds < 20; seconds++) trial.wait(1000);
    expect(trial.recipients.filter((one) => one === 'dead')).toHaveLength(4);
  });

  test('that fails is logged together with the event that it missed', () => {
    const trial = new AlertTest(alert('a', { recipients: [to('x')] }));
    trial.happens(lost, ended('n1'), ended('n1'));
    trial.end(0, { type: 'exited', code: 75 }, 'first\nno route to host\n');
    trial.end(1, { type: 'timedOut' });
    expect(trial.alerts.results).toMatchObject([{ alert: 'a', to: 'x', failedInRow: 2 }]);
    trial.end(2);
    expect(trial.alerts.results).toEqual([{ alert: 'a', to: 'x', at, failedInRow: 0 }]);
    expect(trial.reports).toEqual([
      'alert.failed: alert a to x failed to deliver "n2 is lost": the program exited with code 75 (no route to host)',
      'alert.failed: alert a to x failed to deliver "monitor (every 10 s) of web on n1: not running": the program timed out after 30 s',
    ]);
  });

  test('that always fails has a bounded queue, and the number of dropped events is logged', () => {
    const trial = new AlertTest(alert('a'));
    for (let count = 0; count < 1000; count++) trial.happens(ended('n1'));
    expect(trial.alerts.queueUsage[0]).toMatchObject({ count: 500, max: 500 });
    for (let index = 0; index < trial.started.length; index++) trial.end(index);
    expect(trial.started).toHaveLength(501);
    expect(trial.reports).toEqual([
      expect.stringMatching(/^alert.full: alert a is falling behind: 500 events are queued/) as string,
      'alert.dropped: alert a dropped 499 events: the queue was full',
    ]);
  });

  test('receives the queued notifications when the node stops', () => {
    const trial = new AlertTest(alert('a'));
    for (let count = 0; count < 60; count++) trial.happens(ended('n1'));
    trial.give({ type: 'stopping' });
    expect(trial.started).toHaveLength(51);
    expect(trial.reports).toHaveLength(9);
    expect(trial.reports[0]).toContain('this node is shutting down');
  });
});

describe('a test notification', () => {
  const select = { nodes: false, fencing: true, resources: false };

  test('goes to all recipients regardless of their selection, and is answered when the last has finished', () => {
    const trial = new AlertTest(
      alert('agent', { select, recipients: [to('one'), to('two', { enabled: 'no' })] }),
      alert('chat', { path: 'systole:webhook', recipients: [to('https://chat.example.com/secret')] }),
    );
    trial.give({ type: 'test', requestId: 'r' });
    expect(trial.started[0]?.environment).toMatchObject({ SYSTOLE_alert_test: '1', CRM_alert_kind: 'node' });
    expect(trial.started[1]?.stdin).toContain('This is a test of alert chat from n1');
    trial.end(1, { type: 'exited', code: 1 }, 'HTTP 404');
    expect(trial.answers).toEqual([]);
    trial.end(0);
    const problem = 'the program exited with code 1 (HTTP 404)';
    expect(trial.answers).toEqual([
      {
        ok: true,
        value: {
          recipients: [
            { alert: 'agent', recipient: 'one', isOk: true, durationMs: 5 },
            { alert: 'chat', recipient: 'https://chat.example.com/…', isOk: false, durationMs: 5, problem },
          ],
        },
      },
    ]);
  });

  test('is rejected for an unknown alert, and completes immediately without recipients', () => {
    const trial = new AlertTest(alert('a', { meta: pairs('m', { enabled: 'false' }) }));
    trial.give({ type: 'test', requestId: 'r', alert: 'b' });
    trial.give({ type: 'test', requestId: 'r', alert: 'a' });
    expect(trial.answers).toMatchObject([
      { ok: false, code: 'notFound' },
      { ok: true, value: { recipients: [] } },
    ]);
  });
});
