import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Cib, emptyCib, importCib } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { epoch } from '@systole/kernel';
import { transitionDigest } from '@systole/pe';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Policy } from '../../../src/host/policy/policy.ts';
import { inputBounds, listInputs, readInput } from '../../../src/host/policy/policy-inputs.ts';
import type { InputNotStored, PolicyAnswer } from '../../../src/host/policy/policy-protocol.ts';
import { warmUpInput } from '../../../src/host/policy/warm-up.ts';
import { schedule } from '../../../../../test/support/engine.ts';

const at = epoch(1_767_225_600_000);

const unlimited = { alone: 600_000, beforeDecision: 600_000 };

/** Creates a policy engine whose thread runs `code`, and collects its answers. */
function policyRunning(
  code: string,
  limitsMs = unlimited,
): { readonly policy: Policy; readonly answers: PolicyAnswer[] } {
  const program = new URL(`data:text/javascript,${encodeURIComponent(code)}`);
  return policyWith('/nowhere', program, limitsMs);
}

function policyWith(directory: string, program?: URL, predictionLimitsMs = unlimited) {
  const answers: PolicyAnswer[] = [];
  const lost: InputNotStored[] = [];
  const policy = new Policy({
    answered: (answer) => answers.push(answer),
    notStored: (notStored) => lost.push(notStored),
    setup: { node: 'n1', release: '1.2.3', timeZone: 'UTC', directory, bounds: inputBounds },
    predictionLimitsMs,
    ...(program === undefined ? {} : { program }),
  });
  return { policy, answers, lost };
}

test('a policy engine that cannot start is retried once per request, not in a loop', async () => {
  const starts = new Int32Array(new SharedArrayBuffer(4));
  const channel = new BroadcastChannel('policy-starts');
  channel.addEventListener('message', () => void Atomics.add(starts, 0, 1));
  const { policy, answers } = policyRunning(
    `new BroadcastChannel('policy-starts').postMessage(1); await new Promise((go) => setTimeout(go, 20)); throw new Error('no file');`,
  );
  try {
    await expect.poll(() => starts[0], { timeout: 10_000 }).toBe(1);
    await new Promise((resolve) => setTimeout(resolve, 500));
    expect(starts[0]).toBe(1);
    policy.ask({ type: 'ask', scheduleId: 7, cib: emptyCib, at });
    await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(1);
    expect(answers[0]?.outcome.type).toBe('failed');
    expect(starts[0]).toBe(2);
  } finally {
    channel.close();
    await policy.close();
  }
});

test('after a crash a new engine receives the whole CIB and answers the next request', async () => {
  const { policy, answers } = policyRunning(`
    import { parentPort } from 'node:worker_threads';
    parentPort.on('message', ({ scheduleId, delta }) => {
      if (scheduleId === 1) throw new Error('a mistake');
      parentPort.postMessage({ type: 'answer', scheduleId, outcome: { type: 'failed', message: delta.type } });
    });
  `);
  try {
    policy.ask({ type: 'ask', scheduleId: 1, cib: emptyCib, at });
    policy.ask({ type: 'ask', scheduleId: 2, cib: emptyCib, at });
    await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(2);
    expect(answers.map(({ scheduleId }) => scheduleId)).toEqual([1, 2]);
    expect(answers[1]?.outcome).toEqual({ type: 'failed', message: 'whole' });
  } finally {
    await policy.close();
  }
});

/** Contains an expiring failure and a date rule, so the decision also depends on the time. */
function cibWithWork(): Cib {
  const imported =
    importCib(`<cib validate-with="pacemaker-3.0" epoch="7" num_updates="3" admin_epoch="0" have-quorum="1" dc-uuid="1">
    <configuration>
      <crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
      <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
      <resources><primitive id="db" class="ocf" provider="systole" type="dummy">
        <instance_attributes id="p"><nvpair id="p1" name="passwd" value="geheim"/></instance_attributes>
        <operations><op id="m" name="monitor" interval="10s"/></operations>
      </primitive></resources>
      <constraints><rsc_location id="l" rsc="db"><rule id="r" score="100">
        <expression id="e" attribute="#uname" operation="eq" value="n2"/>
        <date_expression id="d" operation="gt" start="2025-12-31T23:59:00Z"/>
      </rule></rsc_location></constraints>
    </configuration>
    <status>
      <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources/></lrm></node_state>
      <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="2"><lrm_resources/></lrm></node_state>
    </status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

test('each request is decided on its own CIB, even after a warm-up', async () => {
  const { policy, answers } = policyWith('/nowhere');
  try {
    const first = cibWithWork();
    const withoutRule = { ...first, configuration: { ...first.configuration, constraints: [] } };
    const withoutNode = { ...first, status: { ...first.status, nodes: first.status.nodes.slice(1) } };
    const cibs = [first, withoutRule, withoutNode, first];
    for (const [scheduleId, cib] of cibs.entries()) {
      policy.warm(scheduleId % 2 === 0 ? withoutRule : emptyCib, at);
      policy.ask({ type: 'ask', scheduleId, cib, at });
      await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(scheduleId + 1);
    }
    const expected = cibs.map((cib) => schedule(cib, { now: at }).transition.actions);
    expect(answers.map(({ outcome }) => outcome.type === 'transition' && outcome.transition.actions)).toEqual(expected);
    expect(new Set(expected.map((actions) => JSON.stringify(actions))).size).toBe(3);
  } finally {
    await policy.close();
  }
});

const keep = (scheduleId: number, transitionId: string) =>
  ({ type: 'keepInput', scheduleId, transitionId, number: 4, cause: 'a test' }) as const;

test("a failover's input is stored before that of the next transition, although it waits", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-policy-'));
  const { policy, answers } = policyWith(directory);
  try {
    const cibs = [warmUpInput(cibWithWork(), 0), cibWithWork()];
    for (const [scheduleId, cib] of cibs.entries()) {
      policy.ask({ type: 'ask', scheduleId, cib, at });
      await expect.poll(() => answers.length, { timeout: 25_000, interval: 1 }).toBe(scheduleId + 1);
      policy.keep(keep(scheduleId, `tr_${scheduleId}`));
    }
    await expect
      .poll(() => listInputs(directory), { timeout: 25_000 })
      .toMatchObject([{ transition: 'tr_0' }, { transition: 'tr_1' }]);
  } finally {
    await policy.close();
    rmSync(directory, { recursive: true });
  }
});

test('the input of an executed transition is saved and reproduces the decision', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'systole-policy-'));
  const directory = join(parent, 'policy-inputs');
  const { policy, answers, lost } = policyWith(directory);
  try {
    const cib = cibWithWork();
    policy.ask({ type: 'ask', scheduleId: 3, cib, at });
    await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(1);
    policy.warm(emptyCib, at); // does not displace another input
    policy.keep(keep(3, 'tr_kept'));
    await expect.poll(() => listInputs(directory), { timeout: 25_000 }).toHaveLength(1);

    const kept = await readInput(directory, 'tr_kept');
    expect(kept).toMatchObject({ transition: 'tr_kept', number: 4, node: 'n1', at, cause: 'a test', release: '1.2.3' });
    if (kept === undefined) throw new Error('not kept');
    const { transition, recheck } = schedule(kept.cib, { now: kept.at });
    const settings = recheck === undefined ? transition.settings : { ...transition.settings, recheckBy: recheck.at };
    expect(answers[0]?.outcome).toEqual({ type: 'transition', transition: { ...transition, settings } });
    expect(transitionDigest(transition)).toBe(kept.decision);
    expect(transition.actions.length).toBeGreaterThan(2);
    // Shows that the check is meaningful: a different time gives a different decision.
    expect(transitionDigest(schedule(kept.cib, { now: kept.at - 600_000 }).transition)).not.toBe(kept.decision);
    expect(lost).toEqual([]);
  } finally {
    await policy.close();
    rmSync(parent, { recursive: true });
  }
});

test('an input on which the engine fails is saved with the error', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'systole-policy-'));
  const directory = join(parent, 'policy-inputs');
  const { policy, answers } = policyWith(directory);
  try {
    const { configuration, ...rest } = cibWithWork();
    const cib = { ...rest, configuration: { ...configuration, resources: [{ kind: 'nonsense' }] } } as unknown as Cib;
    policy.ask({ type: 'ask', scheduleId: 3, cib, at });
    await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(1);
    expect(answers[0]?.outcome.type).toBe('failed');
    policy.keep({ ...keep(3, 'tr_failed'), number: 0 });
    await expect.poll(() => listInputs(directory), { timeout: 25_000 }).toHaveLength(1);
    const kept = await readInput(directory, 'tr_failed');
    expect(kept).toMatchObject({ number: 0, cib: { configuration: { resources: [{ kind: 'nonsense' }] } } });
    expect(answers[0]?.outcome).toMatchObject({ message: kept?.failure });
    expect(kept?.decision).toBeUndefined();
  } finally {
    await policy.close();
    rmSync(parent, { recursive: true });
  }
});

test('an input that cannot be saved is reported, and the engine continues', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'systole-policy-'));
  const directory = join(parent, 'policy-inputs');
  writeFileSync(directory, 'not a folder');
  const { policy, answers, lost } = policyWith(directory);
  try {
    policy.ask({ type: 'ask', scheduleId: 1, cib: cibWithWork(), at });
    await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(1);
    policy.keep(keep(1, 'tr_lost'));
    policy.keep(keep(2, 'tr_never'));
    await expect.poll(() => lost.length, { timeout: 25_000 }).toBe(2);
    const problems = new Map(lost.map(({ transitionId, problem }) => [transitionId, problem]));
    expect(problems.get('tr_lost')).toMatch(/EEXIST|ENOTDIR/);
    expect(problems.get('tr_never')).toMatch(/restarted/);

    policy.ask({ type: 'ask', scheduleId: 5, cib: cibWithWork(), at });
    await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(2);
  } finally {
    await policy.close();
    rmSync(parent, { recursive: true });
  }
});

test('a thread that misses the deadline is replaced, and the new one answers the next request', async () => {
  const code = `
    import { parentPort } from 'node:worker_threads';
    parentPort.on('message', ({ scheduleId, delta }) => {
      while (scheduleId === 1);
      parentPort.postMessage({ type: 'answer', scheduleId, outcome: { type: 'failed', message: delta.type } });
    });
  `;
  const answers: PolicyAnswer[] = [];
  const policy = new Policy({
    answered: (answer) => answers.push(answer),
    notStored: () => undefined,
    setup: { node: 'n1', release: '1.2.3', timeZone: 'UTC', directory: '/nowhere', bounds: inputBounds },
    program: new URL(`data:text/javascript,${encodeURIComponent(code)}`),
    deadlineMs: 3000,
  });
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  try {
    policy.ask({ type: 'ask', scheduleId: 1, cib: emptyCib, at });
    policy.ask({ type: 'ask', scheduleId: 2, cib: emptyCib, at });
    vi.advanceTimersByTime(3000);
    vi.useRealTimers();
    await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(2);
    expect(answers.map(({ outcome }) => outcome)).toEqual([
      { type: 'failed', message: 'no decision within 3 s, so its thread was replaced' },
      { type: 'failed', message: 'whole' },
    ]);
  } finally {
    vi.useRealTimers();
    await policy.close();
  }
});

const settle = { type: 'settle' } as const;
const present = { now: at, timeZone: 'UTC' };

test('the thread makes the predictions of a small cluster between its decisions, and none for a large one', async () => {
  const { policy, answers } = policyWith('/nowhere');
  onTestFinished(() => policy.close());
  const cib = cibWithWork();
  const first = policy.predict(settle, cib, present);
  const second = policy.predict(settle, emptyCib, present);
  policy.ask({ type: 'ask', scheduleId: 1, cib, at });
  expect(await first).toEqual(settled(cib, present));
  expect(await second).toEqual(emptyCib);
  expect(answers.map(({ outcome }) => outcome.type)).toEqual(['transition']);
  const resources = Array.from({ length: 151 }, () => cib.configuration.resources).flat();
  const large = { ...cib, configuration: { ...cib.configuration, resources } };
  expect(await policy.predict(settle, large, present)).toBeUndefined();
});

/** Never finishes a prediction. Its decisions report whether they have received a whole CIB. */
const hangsInPredictions = `
  import { parentPort } from 'node:worker_threads';
  parentPort.on('message', ({ type, scheduleId, delta }) => {
    while (type === 'predict');
    const message = JSON.stringify(delta).includes('configuration') ? 'whole' : 'partial';
    parentPort.postMessage({ type: 'answer', scheduleId, outcome: { type: 'failed', message } });
  });`;

test('a prediction that would delay a decision is abandoned', async () => {
  const { policy, answers } = policyRunning(hangsInPredictions, { ...unlimited, beforeDecision: 1 });
  onTestFinished(() => policy.close());
  policy.ask({ type: 'ask', scheduleId: 1, cib: emptyCib, at });
  await expect.poll(() => answers.length, { timeout: 25_000 }).toBe(1);
  const prediction = policy.predict(settle, emptyCib, present);
  policy.ask({ type: 'ask', scheduleId: 2, cib: emptyCib, at });
  expect(await prediction).toBeUndefined();
  await expect.poll(() => answers[1]?.outcome, { timeout: 25_000 }).toEqual({ type: 'failed', message: 'whole' });
});

test('after a slow prediction, the following ones are made elsewhere', async () => {
  const limitsMs = { ...unlimited, alone: 1 };
  const { policy } = policyRunning(hangsInPredictions, limitsMs);
  onTestFinished(() => policy.close());
  expect(await policy.predict(settle, emptyCib, present)).toBeUndefined();
  limitsMs.alone = unlimited.alone;
  expect(await policy.predict(settle, emptyCib, present)).toBeUndefined();
});
