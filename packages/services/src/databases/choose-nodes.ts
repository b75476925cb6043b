/** Chooses the primary and the standbys of a new database from what the members' servers contain. */
import { indented } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { listContents } from '../postgresql/checks.ts';
import { databaseKinds, type DatabaseName, type Parameters } from './kinds.ts';

export interface FoundServer {
  /** What it has that a new server would not. */
  readonly contents: readonly string[];
  /** Those that describe its installation. */
  readonly parameters: Parameters;
  /** Whether its data is from an earlier database with the same name. Undefined if the inspection cannot tell. */
  readonly isFormerCopy?: boolean;
}

export interface Candidate<Server extends FoundServer = FoundServer> {
  readonly node: string;
  /** Undefined if it is not installed, or if there is a `problem`. */
  readonly server?: Server | undefined;
  /** Why it is unknown what the node has. */
  readonly problem?: string | undefined;
}

export interface Installed<Server extends FoundServer = FoundServer> extends Candidate<Server> {
  readonly server: Server;
}

export interface Wishes {
  readonly dataFrom?: string | undefined;
  readonly standbys?: readonly string[] | undefined;
  /** The last primary of an earlier database with the same name. */
  readonly former?: string | undefined;
  /** The primary if no server has data. */
  readonly preferred?: string | undefined;
}

const hasData = ({ server }: Candidate): boolean => (server?.contents.length ?? 0) > 0;

function describe(kind: DatabaseName, { node, server, problem }: Candidate): string {
  const { title, packages } = databaseKinds[kind];
  if (server === undefined) return `${node}: ${problem ?? `${title} is not installed; install ${packages}`}`;
  return `${node}: ${server.contents.length === 0 ? 'is empty' : `contains ${listContents(server.contents)}`}`;
}

/** @throws SystoleError `refused` unless the node has answered, and has a server. */
export function serverOn<Server extends FoundServer>(
  kind: DatabaseName,
  candidates: readonly Candidate<Server>[],
  node: string,
): Installed<Server> {
  const found = candidates.find((one) => one.node === node) ?? { node, problem: 'it is offline' };
  if (found.server !== undefined) return { node, server: found.server };
  throw refused(`cannot set up ${databaseKinds[kind].title} on ${describe(kind, found)}. Nothing was changed`);
}

function choosePrimary(kind: DatabaseName, candidates: readonly Candidate[], wishes: Wishes): string {
  const { dataFrom, standbys = [], former, preferred } = wishes;
  // A machine that has been reinstalled since then no longer has that data.
  const mayHaveCopy = (one: Candidate): boolean =>
    one.problem !== undefined || (one.server?.isFormerCopy ?? hasData(one));
  const last = candidates.find((one) => one.node === former && mayHaveCopy(one))?.node;
  if (last !== undefined && (standbys.includes(last) || (dataFrom ?? last) !== last))
    throw refused(`${last} was the last primary, so it has the newest data; specify --data-from ${last}`);
  const named = dataFrom ?? last;
  if (named !== undefined) return named;
  const others = candidates.filter(({ node }) => !standbys.includes(node));
  const [holder, second] = others.filter(hasData);
  if (holder !== undefined && second === undefined) return holder.node;
  const list = indented(candidates.map((one) => describe(kind, one)));
  const failed = others.filter(({ problem }) => problem !== undefined);
  if (holder !== undefined || (failed.length > 0 && failed.length < others.length))
    throw refused(`cannot tell which node has the data; specify it with --data-from NODE. Nothing was changed:${list}`);
  const usable = others.filter(({ server }) => server !== undefined);
  const first = usable.find(({ node }) => node === preferred) ?? usable[0];
  if (first === undefined) throw refused(`no node can be the primary; nothing was changed:${list}`);
  return first.node;
}

/** Without `standbys`, every other node that has the server installed becomes one. @throws SystoleError `refused` */
export function chooseNodes(
  kind: DatabaseName,
  candidates: readonly Candidate[],
  wishes: Wishes,
): { readonly primary: Installed; readonly standbys: readonly string[] } {
  const primary = serverOn(kind, candidates, choosePrimary(kind, candidates, wishes));
  const others = candidates.filter(({ node }) => node !== primary.node);
  const names = wishes.standbys ?? others.flatMap(({ node, server }) => (server === undefined ? [] : node));
  if (names.length === 0)
    throw refused(
      `no node can be a standby; nothing was changed:${indented(others.map((one) => describe(kind, one)))}`,
    );
  return { primary, standbys: names.map((node) => serverOn(kind, candidates, node).node) };
}
