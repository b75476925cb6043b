/**
 * The driver for systemd units: `ACTION UNIT` runs one action on a unit and its parts. `prepare` instead reads a JSON list of
 * `PreparedUnit` from standard input.
 */
import { existsSync } from 'node:fs';
import { defined, exitCode } from '@systole/kernel';
import type { AgentAnswer, ResidentAgent } from '../../src/resident.ts';
import { type PreparedUnit, runtimeUnits } from '../../src/unit-files.ts';
import { connectToSystemd } from './bus.ts';
import { kill } from './kill.ts';
import { metadata } from './metadata.ts';
import { isRestarting, monitor } from './monitor.ts';
import { NoResponse, Operation } from './operation.ts';
import { prepare } from './prepare.ts';
import { start } from './start.ts';
import { stop } from './stop.ts';

async function perform(op: Operation, action: string, name: string): Promise<AgentAnswer> {
  switch (action) {
    case 'start':
      return { code: await start(op, name) };
    case 'stop':
      return { code: await stop(op, name) };
    case 'monitor':
    case 'status':
      return { code: await monitor(op, name) };
    case 'kill':
      await kill(op, name);
      return { code: exitCode.ok };
    case 'restarting':
      return { code: (await isRestarting(op, name)) ? exitCode.ok : exitCode.generic };
    case 'meta-data':
      // systemd cannot load a template.
      return {
        code: exitCode.ok,
        output: metadata(name, name.includes('@.') ? '' : (await op.unit(name)).description),
      };
    case 'prepare':
      op.reason = await prepare(op, JSON.parse(op.call.input()) as readonly PreparedUnit[]);
      return { code: op.reason === undefined ? exitCode.ok : exitCode.generic };
    default:
      return { code: exitCode.unimplemented };
  }
}

export const agent: ResidentAgent = async (call) => {
  const [action = '', name = ''] = call.args;
  if (name === '' && action !== 'prepare') return { code: exitCode.configured, reason: 'the unit name is missing' };
  if (!existsSync(runtimeUnits)) {
    if (action === 'monitor') return { code: exitCode.notRunning };
    if (action === 'stop') return { code: exitCode.ok };
    return { code: exitCode.installed, reason: 'systemd is not running on this node' };
  }
  const op = new Operation(call, connectToSystemd);
  try {
    return { ...(await perform(op, action, name)), ...defined({ reason: op.reason }) };
  } catch (error) {
    if (!(error instanceof NoResponse)) throw error;
    if (action === 'meta-data') return { code: exitCode.ok, output: metadata(name, '') };
    return { code: exitCode.generic, reason: error.message };
  }
};
