/** Selects and formats the events that appear in a run's transcript. */
import { describeFault } from '../plan/fault.ts';
import type { ClusterSettings } from '../plan/settings.ts';
import { described } from '../world/services/services.ts';
import type { Transcript } from './transcript.ts';
import type { WorldEvent } from './world-event.ts';

/** The parts of the world that formatting needs. */
interface DescribedWorld {
  readonly settings: ClusterSettings;
  nameOf(machine: number): string;
}

export function recordEvent(
  event: WorldEvent,
  world: DescribedWorld & { readonly now: number },
  transcript: Transcript,
): void {
  const line = describeEvent(event, world);
  if (line !== undefined) transcript.add(world.now, 'machine' in event ? world.nameOf(event.machine) : '', line);
}

function describeEvent(event: WorldEvent, world: DescribedWorld): string | undefined {
  switch (event.type) {
    case 'service':
      return `  ${event.instance}: ${event.before} → ${event.after} (${event.why})`;
    case 'daemonStarted':
      return `daemon ${event.daemon} starts`;
    case 'daemonEnded':
      return `daemon exited: ${event.why}`;
    case 'power':
      return `power ${event.isOn ? 'on' : 'off'}: ${event.why}${event.fencedBy === undefined ? '' : ` by ${world.nameOf(event.fencedBy)}`}`;
    case 'damage':
      return event.text;
    case 'fault':
      return `FAULT ${describeFault(event.fault)}`;
    case 'quiet':
      return 'QUIET: all faults stop';
    case 'threw':
      return `THREW ${event.error instanceof Error ? event.error.message : String(event.error)}`;
    case 'acknowledged':
      return event.marker === undefined ? 'change acknowledged' : `change ${event.marker} acknowledged`;
    case 'mistake':
      return `an operator mistypes ${event.text}`;
    case 'mistakeAnswered':
      return `the mistake is ${event.isAccepted ? 'accepted' : 'refused'}`;
    case 'answered':
      return `OPERATOR ${event.text}: ${event.problem ?? 'done'}`;
    case 'attributeWritten':
      return event.dampenMs === 0
        ? undefined
        : `writes ${event.name}=${event.value}, dampened for ${event.dampenMs} ms`;
    case 'remarked':
      return `OPERATOR ${event.text}`;
    case 'standAlone':
      return `the stand-alone server is ${event.isEnabled ? 'started' : 'stopped'}`;
    case 'version':
      return `the ${event.kind} of ${event.service}: ${event.version} ${event.what}`;
    case 'unit':
      return `the unit of ${event.service} is ${event.isEnabled ? 'enabled' : 'disabled'} and ${event.isRunning ? 'running' : 'stopped'}`;
    case 'disaster':
      return 'OPERATOR restores the cluster from a backup';
    case 'reboot':
    case 'roster':
      return `OPERATOR ${event.step}`;
    case 'changeRefused':
      return `change ${event.marker} refused: ${event.reason}`;
    case 'locks':
      return event.members === undefined ? '  locks: none' : `  locks: shared by ${event.members.join(', ')}`;
    case 'alertSent':
      return `alert sent for ${event.events.join(' ')}`;
    case 'operation':
      return event.operation === 'monitor' ? undefined : `  agent ${event.operation} of ${described(event)} begins`;
    case 'termAccepted':
      return `connection: accepts term ${event.term}`;
    case 'connection':
      return `  the connection ${event.connection} is ${event.what}`;
    case 'jobBegun':
      return `  run ${event.run} of the job begins (${event.trigger}, due ${event.due})`;
    case 'jobEnded':
      return `  run ${event.run} of the job: ${event.result} (${event.why})`;
    case 'writesLost':
      return `  the database has lost the writes of ${event.lostMs} ms`;
    case 'copiesReplaced':
      return `  ${event.isBinding ? 'recorded' : 'recording'} the copies: ${event.record}`;
    case 'writesResumed':
      return `  the database has acknowledged no write for ${event.pausedMs} ms`;
    case 'drbd':
      return `  drbd: ${event.text}`;
    case 'written':
    case 'copyInSync':
    case 'takingDown':
    case 'withdrawn':
    case 'remoteCommand':
    case 'cib':
      return undefined;
    case 'seen':
      return describeEffect(event.seen, world);
  }
}

function describeEffect(
  seen: Extract<WorldEvent, { type: 'seen' }>['seen'],
  world: DescribedWorld,
): string | undefined {
  const { effect } = seen;
  switch (effect.type) {
    case 'view': {
      const { tag, members } = effect.view;
      const departed = effect.departed.map(({ node, cause }) => ` −${node} ${cause}`).join('');
      return `view ${tag.number}: ${members.length} of ${world.settings.nodes} members${departed}`;
    }
    case 'viewActive':
      return `view ${effect.view.number} active`;
    case 'quorum':
      return `quorum ${effect.state.state}: ${effect.state.reason}`;
    case 'report':
      if (seen.part === 'messaging' && seen.effect.type === 'report')
        return `${seen.effect.event} ${JSON.stringify(seen.effect.fields)}`;
      return seen.part === 'crm' && seen.effect.type === 'report' && seen.effect.level !== 'debug'
        ? `${seen.effect.event}: ${seen.effect.text}`
        : undefined;
    case 'fenceEnded':
      return `fencing ${effect.target}: ${effect.outcome} (${effect.reason})`;
    default:
      return undefined;
  }
}
