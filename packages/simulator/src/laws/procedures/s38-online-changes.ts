/**
 * S38: adding, removing or replacing a node, or changing the timing, causes no fencing, and interrupts no service on any
 * other node. Checked from the first such command in an idle cluster until any other fault occurs.
 */
import type { Fault } from '../../plan/fault.ts';
import { isMemberCommand } from '../../plan/operator-command.ts';
import { isGuestMachine } from '../../world/machines/machine-names.ts';
import type { Law } from '../shared/law.ts';

const interrupting: ReadonlySet<string> = new Set(['stop', 'demote', 'migrate_to']);

const isPlanned = (fault: Fault): boolean =>
  fault.kind === 'operator' &&
  isMemberCommand(fault.command) &&
  !('exit' in fault.command && fault.command.exit === 'dead');

export function changesAreHarmless(): Law {
  /** The machines that the operator has taken out of service. */
  const retired = new Set<number>();
  let phase: 'before' | 'applies' | 'over' = 'before';
  let isIdle = false;
  /** A node that has left standby may take over the promoted role, if its agent reports a higher score. */
  let mayPromote = false;
  return {
    id: 'S38',
    statement: 'a planned change of the nodes or the timing fences no node and interrupts nothing on the others',
    see: (event, world) => {
      if (phase === 'over') return undefined;
      if (event.type === 'fault')
        phase = isPlanned(event.fault) && (isIdle || phase === 'applies') ? 'applies' : 'over';
      if (event.type === 'quiet') phase = 'over';
      if (event.type === 'roster' && event.step === 'retiring') retired.add(event.machine);
      if (event.type === 'roster' && event.step === 'adding') retired.delete(event.machine);
      if (event.type === 'roster') mayPromote = event.step === 'joined';
      if (event.type === 'operation' && event.operation === 'start') isIdle = false;
      const effect = event.type === 'seen' && event.seen.part === 'crm' ? event.seen.effect : undefined;
      if (effect?.type === 'report' && effect.event === 'cluster.settled') isIdle = true;
      // Some simulated migrations exceed their timeout, and the recovery stops the resource on the target too.
      if (
        effect?.type === 'report' &&
        effect.event === 'resource.failed' &&
        effect.fields['operation'] === 'migrate_to'
      )
        phase = 'over';
      // A guest node restarts or migrates when its host is taken out of service.
      if (phase !== 'applies' || !('machine' in event) || isGuestMachine(event.machine)) return undefined;
      const name = world.nameOf(event.machine);
      if (effect?.type === 'fence') return `${name} requests the fencing of ${effect.target}`;
      if (retired.has(event.machine)) return undefined;
      if (event.type === 'power' && !event.isOn) return `${name} lost power: ${event.why}`;
      const isInterrupted =
        event.type === 'operation' &&
        interrupting.has(event.operation) &&
        !(mayPromote && event.operation === 'demote');
      return isInterrupted
        ? `${event.operation} of ${event.instance} on ${name}, which stays in the cluster`
        : undefined;
    },
  };
}
