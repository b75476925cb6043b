/** How a procedure waits for its turn and takes it, for the shell, the daemon and the simulator. */
import {
  applyChange,
  type Change,
  type Cib,
  type Configuration,
  isServiceProcedure,
  type Procedure,
  type Scope,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { awaitFreeTurn } from '@systole/procedures/driven-command';
import { type Author, type DrivenClaim, newProcedure } from '@systole/procedures/driven-record';
import { begun } from '@systole/procedures/driven/control';
import type { Steps } from '@systole/procedures/host';
import type { Run } from '@systole/procedures/run';
import { kinds } from './kinds.ts';
import { claimScope, serviceScope } from './scope.ts';
import type { ServiceChange, ServiceRemoval } from './steps.ts';

interface Circumstances {
  /** Unix time in milliseconds. */
  readonly now: number;
  /** Whether the definition of a service has changed since that epoch, which only the history can tell. */
  readonly isRedefined?: (service: string, since: number) => boolean;
}

/** The first edit of a procedure that replaces the definition of a service. */
function firstEditOf({ kind, input }: DrivenClaim): Change | undefined {
  if (kind === 'service-remove' || kind === 'service-remove-volume') return (input as ServiceRemoval).stop;
  const isDefining = ['service-add', 'service-set', 'service-replicate'].includes(kind);
  return isDefining ? (input as Pick<ServiceChange, 'change'>).change : undefined;
}

/** Whether the configuration has changed since the claim was planned, in a way that concerns it. */
function isOutdated(cib: Cib, claim: DrivenClaim, isRedefinedSince: (epoch: number) => boolean): boolean {
  const change = firstEditOf(claim);
  if (change === undefined || change.edits.length === 0 || change.base.epoch === cib.version.epoch) return false;
  return !applyChange(cib, change).ok || isRedefinedSince(change.base.epoch);
}

/**
 * The CIB in which the procedure has begun.
 *
 * @throws SystoleError `refused` if its plan is outdated, or a conflicting procedure is in progress.
 */
export function beginProcedure(cib: Cib, claim: DrivenClaim, author: Author, { now, isRedefined }: Circumstances): Cib {
  const service = kinds.subjectOf(claim.kind, claim.input)?.service;
  // An outdated plan has no scope, so it would wait for every other procedure.
  if (service !== undefined && isOutdated(cib, claim, (epoch) => isRedefined?.(service, epoch) === true))
    throw new SystoleError('refused', `another command has changed ${service} in the meantime; try again`, {
      details: { isOutdated: true },
    });
  const scope = claimScope(cib.configuration, claim);
  // A database setup that cannot be rolled back is resumed by starting it again.
  const resumes = (other: Procedure): boolean =>
    !isServiceProcedure(other) &&
    other.kind === claim.kind &&
    other.failure !== undefined &&
    other.data?.['remains'] !== undefined;
  return begun(cib, newProcedure(claim, { ...author, service, scope }, now), resumes);
}

/** A command knows its full scope only after its checks. If it then finds the turn taken, it waits for that scope, and checks again. */
export class ServiceTurn {
  #kind: string;
  readonly #service: string;
  #refused: { readonly scope: Scope | undefined } | undefined;

  constructor(kind: string, service: string) {
    this.#kind = kind;
    this.#service = service;
  }

  /** Returns the procedure that is in the way if it is stuck. */
  wait(run: Run): Steps<Procedure | undefined> {
    const scopeIn = (configuration: Configuration): Scope | undefined => {
      const own = serviceScope(configuration, this.#service);
      if (this.#refused === undefined) return own;
      const { scope } = this.#refused;
      return own && scope && { ...own, keys: [...own.keys, ...scope.keys] };
    };
    return awaitFreeTurn(run, this.#kind, { scopeIn });
  }

  /** Whether the error says that the turn is taken or the plan is outdated, so that the command should wait and plan again. */
  noteRefusal(error: unknown, plannedKind = this.#kind): boolean {
    if (!(error instanceof SystoleError)) return false;
    if (!('procedure' in error.details)) return 'isOutdated' in error.details;
    this.#kind = plannedKind;
    this.#refused = { scope: error.details['scope'] as Scope | undefined };
    return true;
  }
}
