/** The actions of a database's agent: the production core, with the least that an agent adds to it. */
import { exitCode } from '@systole/ra';
import { announceStart, demote, notify, promote, rememberExpected, withdraw } from '@systole/ra/replication/actions';
import type { Member, Steps } from '@systole/ra/replication/member';
import { tendPrimary } from '@systole/ra/replication/primary';
import { tendStandby } from '@systole/ra/replication/standby';
import { noteCommitted } from '@systole/ra/replication/stored-receipt';

export interface ServerControl {
  readonly isRunning: () => boolean;
  readonly hasWaitingWrites: () => boolean;
  /** Clears the marks too. */
  readonly start: () => void;
  readonly stop: () => void;
}

/** A server or the cluster does not respond. Any other error is a broken invariant, or a refusal of the core. */
export class Unavailable extends Error {}

const isExpected = (error: unknown): boolean =>
  error instanceof Unavailable ||
  (error instanceof Error && /^(?:cannot |the server is not running)/u.test(error.message));

function* succeeds(steps: Steps<unknown>): Steps<boolean> {
  try {
    yield* steps;
    return true;
  } catch (error) {
    if (isExpected(error)) return false;
    throw error;
  }
}

function* tend(member: Member, control: ServerControl): Steps {
  const server = yield* member.driver.observe();
  const view = yield* member.cluster.read();
  if (server.isPrimary) {
    yield* tendPrimary(member, server, view);
    // This stands for the monitor's own commit, which succeeds once every earlier write has been confirmed.
    if (member.driver.guarantee === 'synchronous' && !control.hasWaitingWrites()) yield* noteCommitted(member, server);
  } else {
    member.marks.delete('promoted');
    yield* tendStandby(member, server, view);
  }
}

function* start(member: Member, control: ServerControl): Steps {
  yield* announceStart(member);
  control.start();
  rememberExpected(member);
  yield* succeeds(tend(member, control));
}

function* stop(member: Member, control: ServerControl): Steps {
  if (member.marks.has('synchronized')) yield* succeeds(member.driver.checkpoint(false));
  control.stop();
  yield* withdraw(member);
}

function* changeRole(member: Member, action: string): Steps {
  const server = yield* member.driver.observe();
  yield* action === 'promote' ? promote(member, server) : demote(member, server, 20_000);
}

export function* operate(member: Member, control: ServerControl, action: string): Steps<number> {
  if (action === 'stop' || (action === 'demote' && !control.isRunning())) yield* stop(member, control);
  else if (!control.isRunning()) {
    if (action === 'start') return (yield* succeeds(start(member, control))) ? exitCode.ok : exitCode.generic;
    if (action === 'monitor' && member.marks.has('pid')) yield* withdraw(member);
    if (action === 'monitor' || action === 'promote') return exitCode.notRunning;
  } else if (action === 'monitor') {
    if (!(yield* succeeds(member.driver.observe())))
      return member.marks.has('promoted') ? exitCode.failedPromoted : exitCode.generic;
    yield* succeeds(tend(member, control));
    return member.marks.has('promoted') ? exitCode.promoted : exitCode.ok;
  } else if (action === 'notify') yield* succeeds(notify(member));
  else if ((action === 'promote' || action === 'demote') && !(yield* succeeds(changeRole(member, action)))) {
    if (action === 'promote') return exitCode.generic;
    yield* stop(member, control);
    if (!(yield* succeeds(start(member, control)))) return exitCode.generic;
  }
  return exitCode.ok;
}
