/**
 * The stored state of `systole node reboot`, which is the procedure that holds the cluster-wide turn.
 *
 *   draining → updating → updated → rebooting or restarting → checking → syncing
 *                 └──────────── nothing needs a restart ────────┘
 */
import { type Cib, type Procedure, withProcedure } from '@systole/cib';
import type { Restart } from '../host.ts';
import { leaving, withData } from '../record.ts';

const steps = {
  draining: 'moving resources away',
  updating: 'running the update',
  updated: 'waiting until the cluster can run without the node',
  rebooting: 'rebooting',
  restarting: 'restarting the daemon',
  checking: 'running the standby checks',
  syncing: 'waiting for resources and replicas',
} as const;

export type RebootPhase = keyof typeof steps;

/** `Procedure.data`. Times are in milliseconds, and lists are separated by spaces. */
type RebootData = {
  readonly phase: RebootPhase;
  /** Of each phase. */
  readonly timeout: string;
  readonly bootId: string;
  /** Identifies the shell's process. */
  readonly client: string;
  /** The services that were not running before, or that the operator has allowed to stop. */
  readonly down: string;
  readonly redundancy: string;
  /** The resources whose `standby-files` already differed on this node before the update. */
  readonly drifted?: string;
  /** Those whose files could not be compared then. */
  readonly uncompared?: string;
  readonly isForced?: 'true';
  readonly hasUpdate?: 'false';
  readonly restart?: Restart;
  /** Since when the condition that the phase waits out has held: a failed check, or restored redundancy. */
  readonly since?: string;
  /** The node is back in service for these services, and must be drained again before it goes down. */
  readonly postponedFor?: string;
  readonly isDrainedAgain?: 'true';
};

export const dataOf = (procedure: Procedure): RebootData => procedure.data as RebootData;

export const phaseOf = (procedure: Procedure | undefined): RebootPhase | undefined =>
  procedure?.kind === 'reboot' ? (procedure.data?.['phase'] as RebootPhase | undefined) : undefined;

export function inPhase(procedure: Procedure, phase: RebootPhase, now: number): Procedure {
  const { timeout, hasUpdate, postponedFor } = dataOf(procedure);
  const { failure: _failure, ...next } = withData(procedure, {
    phase,
    since: undefined,
    leaving: undefined,
    postponedFor: phase === 'updated' ? postponedFor : undefined,
  });
  return {
    ...(phase === 'rebooting' || phase === 'restarting' ? leaving(next, now) : next),
    step: phase === 'updating' && hasUpdate === 'false' ? 'checking what needs a restart' : steps[phase],
    deadline: Math.ceil((now + Number(timeout)) / 1000),
  };
}

/** The shell has finished its phase: the update, or the restart of the daemon. */
export function finishPhase(cib: Cib, procedure: Procedure, restart: Restart, now: number): Cib {
  const phase = restart === 'nothing' ? 'checking' : 'updated';
  return withProcedure(cib, inPhase(withData(procedure, { restart }), phase, now));
}

/** Why the node is in service although it has the turn. An update must not begin then. */
export function postponement(procedure: Procedure): string | undefined {
  const { postponedFor } = dataOf(procedure);
  return postponedFor && `${procedure.node} is needed for ${postponedFor.replaceAll(' ', ', ')}`;
}
