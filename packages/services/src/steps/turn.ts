/** How a `service` command waits for its turn and takes it, for the shell and the simulator. */
import type { Procedure, Scope } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { awaitFreeTurn, store } from '@systole/procedures/driven-command';
import type { DrivenClaim } from '@systole/procedures/driven-record';
import type { Steps } from '@systole/procedures/host';
import type { Run } from '@systole/procedures/run';
import { claimScope, serviceScope } from './scope.ts';

/** @throws SystoleError `refused` if a conflicting procedure is in progress. */
export const storeService = (run: Run, claim: DrivenClaim): Steps =>
  store(run, claim, { scopeIn: (configuration) => claimScope(configuration, claim) });

/** A command knows its full scope only after its checks. If it then finds the turn taken, it waits for that scope, and checks again. */
export class ServiceTurn {
  readonly #service: string;
  #refused: { readonly scope: Scope | undefined } | undefined;

  constructor(service: string) {
    this.#service = service;
  }

  /** Returns the procedure that is in the way if it is stuck, or not `isAwaited`. */
  wait(run: Run, isAwaited: (other: Procedure) => boolean): Steps<Procedure | undefined> {
    return awaitFreeTurn(run, isAwaited, (configuration) => {
      const own = serviceScope(configuration, this.#service);
      if (this.#refused === undefined) return own;
      const { scope } = this.#refused;
      return own && scope && { ...own, keys: [...own.keys, ...scope.keys] };
    });
  }

  /** Whether the error says that the turn is taken, so that the command should wait again. */
  noteRefusal(error: unknown): boolean {
    if (!(error instanceof SystoleError) || !('procedure' in error.details)) return false;
    this.#refused = { scope: error.details['scope'] as Scope | undefined };
    return true;
  }
}
