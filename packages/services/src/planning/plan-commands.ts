/** Plans several commands for one reading of the cluster, as the preview of a stack file needs. Their inspections of the nodes overlap. */
import type { SystoleError } from '@systole/kernel';
import type { ServiceCommand } from './command.ts';
import { planCommand } from './plan-command.ts';
import type { Planned } from './plan.ts';
import type { Environment, Planning, RouteCall } from './planner.ts';

export type Reply = { readonly value: unknown } | { readonly error: SystoleError };

/** Yields requests that may be made concurrently, and continues with their replies in the same order. */
export type JointPlanning = Generator<readonly RouteCall[], readonly Planned[], readonly Reply[]>;

/** Each inspection starts several programs on every node. This also limits the work between two requests. */
const concurrentMax = 8;

interface Pending {
  readonly index: number;
  readonly planning: Planning<Planned>;
  readonly call: RouteCall;
}

export function* planCommands(commands: readonly ServiceCommand[], environment: Environment): JointPlanning {
  const results: Planned[] = [];
  const waiting = commands.entries();
  let pending: Pending[] = [];
  const keep = (index: number, planning: Planning<Planned>, next: IteratorResult<RouteCall, Planned>): void => {
    if (next.done === true) results[index] = next.value;
    else pending.push({ index, planning, call: next.value });
  };
  for (let begun = 0; ;) {
    for (const [index, command] of waiting.take(concurrentMax - pending.length)) {
      const planning = planCommand(command, environment);
      keep(index, planning, planning.next());
      begun += 1;
    }
    if (pending.length === 0 && begun === commands.length) return results;
    const asking = pending;
    pending = [];
    // A question that several commands have, such as whether a node can be fenced, is asked once.
    const calls = new Map(asking.map(({ call }) => [JSON.stringify(call), call]));
    const [replies, keys] = [yield [...calls.values()], [...calls.keys()]];
    for (const { index, planning, call } of asking) {
      const reply = replies[keys.indexOf(JSON.stringify(call))] ?? { value: undefined };
      keep(index, planning, 'error' in reply ? planning.throw(reply.error) : planning.next(reply.value));
    }
  }
}
