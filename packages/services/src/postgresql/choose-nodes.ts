/** Chooses the primary and the standbys of a new database from what the members' servers contain. */
import { indented } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import type { PostgresqlAnswers } from '@systole/procedures/task';
import { listContents } from './checks.ts';

export interface Candidate extends Readonly<PostgresqlAnswers['data']> {
  readonly node: string;
  /** Why it is unknown what the node has. */
  readonly problem?: string;
  /** It is in standby or maintenance mode. */
  readonly isHeldBack?: boolean;
}

export interface Wishes {
  readonly dataFrom?: string | undefined;
  readonly standbys?: readonly string[] | undefined;
  /** The last primary of an earlier pair with the same name. */
  readonly former?: string | undefined;
  /** The primary if no server has data. */
  readonly preferred?: string | undefined;
}

const hasData = ({ server }: Candidate): boolean => (server?.contents.length ?? 0) > 0;

function describe({ node, server, problem }: Candidate): string {
  if (server === undefined) return `${node}: ${problem ?? 'PostgreSQL is not installed'}`;
  return `${node}: ${server.cluster} ${server.contents.length === 0 ? 'is empty' : `contains ${listContents(server.contents)}`}`;
}

function choosePrimary(
  candidates: readonly Candidate[],
  { dataFrom, standbys = [], former, preferred }: Wishes,
): string {
  const list = indented(candidates.map(describe));
  const last = candidates.find(({ node, server }) => node === former && server?.hasRecord !== false);
  if (last !== undefined && (standbys.includes(last.node) || (dataFrom ?? last.node) !== last.node))
    throw refused(`${last.node} was the last primary, so it has the newest data; specify --data-from ${last.node}`);
  const named = dataFrom ?? last?.node;
  if (named !== undefined) return named;
  const others = candidates.filter(({ node }) => !standbys.includes(node));
  const holders = others.filter(hasData);
  const [holder] = holders;
  if (holder !== undefined && holders.length === 1) return holder.node;
  const failed = others.filter(({ problem }) => problem !== undefined);
  if (failed.length === others.length) throw refused(`no node can be the primary; nothing was changed:${list}`);
  if (holder !== undefined || failed.length > 0)
    throw refused(`cannot tell which node has the data; specify it with --data-from NODE. Nothing was changed:${list}`);
  const usable = others.filter(({ server }) => server !== undefined);
  const first =
    usable.find(({ node }) => node === preferred) ?? usable.find(({ isHeldBack }) => isHeldBack !== true) ?? usable[0];
  if (first === undefined) throw refused(`no node can be the primary; install the package postgresql:${list}`);
  return first.node;
}

/** @param candidates In the order of preference. @throws SystoleError `refused` if the choice is not clear. */
export function chooseNodes(
  candidates: readonly Candidate[],
  wishes: Wishes,
): {
  readonly primary: string;
  readonly standbys: readonly string[];
  readonly server: NonNullable<Candidate['server']>;
} {
  const primary = choosePrimary(candidates, wishes);
  const chosen = candidates.find(({ node }) => node === primary) ?? { node: primary };
  const { server } = chosen;
  if (server === undefined) throw refused(`cannot set up the primary on ${describe(chosen)}`);
  if (wishes.standbys !== undefined) return { primary, standbys: [...new Set(wishes.standbys)], server };
  const others = candidates.filter(({ node }) => node !== primary);
  const suitable = others.filter((one) => one.server?.cluster === server.cluster && one.isHeldBack !== true);
  // The checks of the standby explain best why the only other node is unsuitable.
  const standby = (
    others.length === 1
      ? others[0]
      : (suitable.find((one) => one.server?.hasRecord) ?? suitable.find((one) => !hasData(one)))
  )?.node;
  if (standby === undefined)
    throw refused(
      `the standby needs an online node with an empty database cluster ${server.cluster}; nothing was changed:${indented(others.map(describe))}`,
    );
  return { primary, standbys: [standby], server };
}
