/** The agent `ocf:systole:vip`, a floating IP address. Its actions `stop` and `kill` are in `remove.sh`. */
import { exitCode } from '@systole/kernel';
import type { AgentAnswer, ResidentAgent } from '../../src/resident.ts';
import { stopAnnouncing } from './announce.ts';
import { resetFilter } from './decisions.ts';
import { type Machine, thisMachine } from './machine.ts';
import { monitor } from './monitor.ts';
import { Failure, Operation } from './operation.ts';
import { parseSettings } from './settings.ts';
import { reload, start } from './start.ts';
import { writeLines } from './state.ts';

/** In a planned move, the source keeps serving until the target has added and announced the address. A stop follows. */
async function migrateTo(op: Operation): Promise<void> {
  stopAnnouncing(op);
  if (!writeLines(op.files.moved, [resetFilter(await op.addresses(), op.settings)]))
    op.call.log(`cannot write ${op.files.moved}, so the stop will not reset connections`);
}

async function perform(op: Operation, action: string): Promise<AgentAnswer> {
  switch (action) {
    case 'monitor':
    case 'status':
      return monitor(op);
    case 'start':
      await start(op, '');
      break;
    case 'migrate_from':
      await start(op, 'move');
      break;
    case 'migrate_to':
      await migrateTo(op);
      break;
    case 'reload-agent':
      await reload(op);
      break;
    case 'validate-all':
      if ((op.call.environment['OCF_CHECK_LEVEL'] || '0') !== '0') await op.checkHost();
      break;
    default:
      return { code: exitCode.unimplemented };
  }
  return { code: exitCode.ok };
}

export const agentOn =
  (machine: Machine): ResidentAgent =>
  async (call) => {
    const [action = ''] = call.args;
    const settings = parseSettings(call.parameters);
    if (typeof settings === 'string') return { code: exitCode.configured, reason: settings };
    // The source of a move still has the address.
    const duplicates = action === 'migrate_from' && settings.duplicates === 'before' ? 'after' : settings.duplicates;
    try {
      return await perform(new Operation(call, machine, { ...settings, duplicates }), action);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return { code: error.code, reason: error.message };
    }
  };

export const agent = agentOn(thisMachine);
