/** What Corosync's tools share: nodes by number, and their addresses. */
import type { Membership } from '@systole/status/membership';
import { type CommandContext, exitCodes, failure } from '../call/command-context.ts';
import { numericId } from '../call/numeric-id.ts';

export const membershipUnknown = failure(exitCodes.error, 'the membership is not known yet');

export const memberNames = (context: CommandContext): readonly string[] =>
  context.status().nodes.flatMap(({ kind, name }) => (kind === 'member' ? name : []));

export const sortedById = (
  context: CommandContext,
  names: readonly string[],
): readonly (readonly [id: number, name: string])[] =>
  names.map((name) => [Number(numericId(context, name)), name] as const).toSorted(([a], [b]) => a - b);

/** A node's address on a link; undefined if it is not configured and the node has never been seen. */
export const addressOn = (
  { address, peers }: Membership['links'][number],
  name: string,
  { self }: CommandContext,
): string | undefined => (name === self ? address : peers.find(({ node }) => node === name)?.address);
