/**
 * Keeps a standby from being copied without end. A file counts the copies for one cause. The count starts again with another cause, under
 * a new primary, after a quiet hour, or when an operator deletes the file.
 */
import { readOwnedFile } from '../../drivers/replication/instance.ts';
import type { MariadbServer } from './server.ts';

/** A second copy shows that the first has not removed the cause. A transfer can fail for more temporary reasons. */
const limits = { repair: 2, transfer: 4 } as const;
const quietMs = 3_600_000;

export interface Attempt {
  readonly kind: keyof typeof limits;
  /** Without line breaks. */
  readonly cause: string;
}

const pathOf = ({ layout }: MariadbServer, { kind }: Attempt): string => `${layout.work}/${kind}-attempts`;

/** The earlier attempts that count against this one. A count that has reached its limit does not expire. */
export async function attemptsBefore(server: MariadbServer, attempt: Attempt): Promise<number> {
  const [count, at, cause] = (await readOwnedFile(pathOf(server, attempt)))?.split('\n') ?? [];
  const isCurrent = Number(count) >= limits[attempt.kind] || Date.now() - Number(at) < quietMs;
  return cause === attempt.cause && isCurrent ? Number(count) : 0;
}

export async function countAttempt(server: MariadbServer, attempt: Attempt): Promise<void> {
  const count = (await attemptsBefore(server, attempt)) + 1;
  await server.instance.writeAsUser(pathOf(server, attempt), `${count}\n${Date.now()}\n${attempt.cause}\n`);
}

/** What the operator must do, if the limit has been reached. */
export async function limitReached(server: MariadbServer, attempt: Attempt): Promise<string | undefined> {
  const limit = limits[attempt.kind];
  return (await attemptsBefore(server, attempt)) < limit
    ? undefined
    : `stopped after ${limit} copies; fix the cause, then delete ${pathOf(server, attempt)}`;
}
