/**
 * The monitor and the start of `ocf:systole:command`. The monitor of a running command only reads files. The agent's script launches
 * the command, and explains its exit.
 *
 * The arguments after the action are the command line of that script. Under the daemon there are none.
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { exitCode } from '@systole/kernel';
import { describeProcesses } from '@systole/linux/processes/living-processes';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { instanceOf, isTrue, stateDirectoryOf } from '../../src/ocf-values.ts';
import type { AgentAnswer, AgentCall, ResidentAgent } from '../../src/resident.ts';

const stateOf = ({ environment }: AgentCall): string =>
  `${stateDirectoryOf(environment)}/command-${instanceOf(environment)}`;

/** A pid file holds the process ID and the start time. */
function isAlive(pidFile: string): boolean {
  const [pid, startTicks] = readIfPresent(pidFile)?.split(' ').map(Number) ?? [];
  return pid !== undefined && describeProcesses([pid]).some((one) => one.startTicks === startTicks);
}

function isRunning(call: AgentCall): boolean {
  const state = stateOf(call);
  if (isTrue(call.parameters['forking'])) return isAlive(`${state}/daemon`);
  return isAlive(`${state}/pid`) && !existsSync(`${state}/status`);
}

/** The script's standard error includes its exit reason. */
async function runScript(call: AgentCall, action: 'launch' | 'diagnose'): Promise<AgentAnswer> {
  const given = call.args.slice(1);
  const script =
    given.length > 0 ? given : [`${dirname(call.environment['HA_SBIN_DIR'] ?? '')}/agents/command/command`];
  const { outcome, stderr } = await call.run([...script, action]);
  if (stderr !== '') call.log(stderr.trimEnd());
  if (outcome.type === 'exited') return { code: outcome.code };
  const cause = outcome.type === 'notStarted' ? outcome.message : 'it was killed';
  return { code: exitCode.generic, reason: `the agent's script has failed: ${cause}` };
}

async function monitor(call: AgentCall): Promise<AgentAnswer> {
  if (isRunning(call)) return { code: exitCode.ok };
  return existsSync(`${stateOf(call)}/start`) ? await runScript(call, 'diagnose') : { code: exitCode.notRunning };
}

async function start(call: AgentCall): Promise<AgentAnswer> {
  if (isRunning(call)) return { code: exitCode.ok };
  const launched = await runScript(call, 'launch');
  if (launched.code !== exitCode.ok) return launched;
  const found = await monitor(call);
  return found.code === exitCode.ok ? found : { ...found, code: exitCode.generic };
}

export const agent: ResidentAgent = (call) => (call.args[0] === 'start' ? start(call) : monitor(call));
