/**
 * The compliance test for fence agents. The contract tests run it on the bundled agents.
 *
 * Fencing depends on one guarantee: an agent that reports success has done what was asked. The test switches a plug
 * off, on and off again, and checks the agent's `status` each time. It also switches a nonexistent plug, which must
 * never succeed. The switching is real, so the target must be a machine that may lose power.
 */
import type { ProcessEnded } from '@systole/kernel';
import {
  type AgentCommand,
  type AgentDescription,
  type AgentPlaces,
  describeCommand,
  fenceCommand,
  type CheckResult,
  type LocatedAgent,
  parseDescription,
} from '@systole/ra';
import type { FenceDevice } from '../src/contract/contract.ts';
import { causeOfFailure } from '../src/devices/agent-output.ts';
import { agentInput } from '../src/devices/agent-input.ts';
import { listedTargets, portOf } from '../src/devices/device.ts';

interface FenceTrial {
  readonly device: FenceDevice;
  readonly located: LocatedAgent;
  readonly places: AgentPlaces;
  /** The node to switch off and on. */
  readonly target: string;
  readonly timeoutMs: number;
  readonly run: (
    command: AgentCommand,
    timeoutMs: number,
  ) => Promise<Pick<ProcessEnded, 'outcome' | 'stdout' | 'stderr' | 'durationMs'>>;
}

/** The power state that `status` reports for a plug. */
type Power = 'on' | 'off' | 'unknown';

interface Tried {
  readonly code: number | undefined;
  readonly text: string;
  readonly stdout: string;
  readonly durationMs: number;
}

/** A node name that no device knows. */
const noSuchNode = 'systole-no-such-node';

export async function* checkFenceAgent(trial: FenceTrial): AsyncGenerator<CheckResult> {
  const description = yield* checkDescription(trial);
  const offers = (action: string): boolean =>
    description === undefined || description.actions.some(({ name }) => name === action);
  const act = (action: string, target: string | undefined = trial.target): Promise<Tried> =>
    attempt(trial, description, action, target);
  const power = async (): Promise<Power> => {
    const { code } = await act('status');
    return code === 0 ? 'on' : code === 2 ? 'off' : 'unknown';
  };

  yield judge('monitor', await act('monitor', undefined), 'the device responds');
  if (offers('list')) {
    const listed = await act('list', undefined);
    const port = portOf(trial.device, trial.target);
    yield listed.code === 0 && listedTargets(listed.stdout).includes(port)
      ? kept('list', `the list includes ${port}`, listed)
      : {
          check: 'list',
          verdict: 'warning',
          text: `the list does not include ${port}; ${listed.text}; list the nodes in pcmk_host_list`,
        };
  }
  const stranger = await act('off', noSuchNode);
  yield stranger.code !== 0
    ? kept('off of a plug that does not exist', 'refused', stranger)
    : {
        check: 'off of a plug that does not exist',
        verdict: 'broken',
        text: 'the agent reports success, so a node with that name would wrongly be considered fenced',
      };

  for (const round of ['off', 'off once more', 'on', 'on once more', 'off again'] as const) {
    const action = round.startsWith('off') ? 'off' : 'on';
    if (action === 'on' && !offers('on')) continue;
    const tried = await act(action);
    yield judge(round, tried, 'done');
    const seen = offers('status') ? await power() : 'unknown';
    const check = `status after ${round}`;
    if (seen === action) yield { check, verdict: 'kept', text: `the plug is ${seen}` };
    else if (seen === 'unknown')
      yield {
        check,
        verdict: 'warning',
        text: 'the agent cannot report the power state, so its success cannot be verified',
      };
    else if (tried.code === 0) {
      yield {
        check,
        verdict: 'broken',
        text: `${action} reports success, but status reports ${seen}: resources could be started twice`,
      };
    }
  }
  if (offers('reboot')) {
    yield judge('reboot', await act('reboot'), 'done');
    const seen = await power();
    if (offers('status') && seen !== 'on') {
      yield {
        check: 'status after reboot',
        verdict: 'warning',
        text: `the plug is ${seen}; the node will not restart by itself`,
      };
    }
  } else if (offers('on')) {
    yield judge('on at the end', await act('on'), 'done');
  }
}

const kept = (check: string, text: string, { durationMs }: Tried): CheckResult => ({
  check,
  verdict: 'kept',
  text,
  durationMs,
});

const judge = (check: string, tried: Tried, success: string): CheckResult =>
  tried.code === 0
    ? kept(check, success, tried)
    : { check, verdict: 'broken', text: tried.text, durationMs: tried.durationMs };

async function attempt(
  trial: FenceTrial,
  description: AgentDescription | undefined,
  action: string,
  target: string | undefined,
): Promise<Tried> {
  const { device, located, places } = trial;
  const input = agentInput(device, description, target);
  // A configured plug belongs to the real target, and must not be switched for the nonexistent node.
  const unknown = target === noSuchNode ? { target: { ...input.target, node: target, value: target } } : {};
  const command = fenceCommand({ located, places, action, ...input, ...unknown });
  const { outcome, stdout, stderr, durationMs } = await trial.run(command, trial.timeoutMs);
  const last = causeOfFailure({ stdout, stderr });
  const ended =
    outcome.type === 'exited' ? `exited with code ${outcome.code}` : `did not exit normally (${outcome.type})`;
  return {
    code: outcome.type === 'exited' ? outcome.code : undefined,
    text: last === '' ? ended : `${ended}: ${last}`,
    stdout,
    durationMs,
  };
}

async function* checkDescription(trial: FenceTrial): AsyncGenerator<CheckResult, AgentDescription | undefined> {
  const check = 'metadata';
  const command =
    trial.located.kind === 'fence' ? describeCommand(trial.device.agent, trial.located, trial.places) : undefined;
  if (command === undefined) return undefined;
  const ended = await trial.run(command, trial.timeoutMs);
  const { durationMs } = ended;
  const isOk = ended.outcome.type === 'exited' && ended.outcome.code === 0;
  const parsed = isOk ? parseDescription(ended.stdout) : ({ ok: false, error: 'metadata failed' } as const);
  if (!parsed.ok) {
    yield { check, verdict: 'broken', text: parsed.error, durationMs };
    return undefined;
  }
  const missing = ['off', 'monitor'].filter((name) => !parsed.value.actions.some((action) => action.name === name));
  yield missing.length === 0
    ? { check, verdict: 'kept', text: 'off and monitor are supported', durationMs }
    : { check, verdict: 'broken', text: `the agent does not support ${missing.join(', ')}`, durationMs };
  return parsed.value;
}
