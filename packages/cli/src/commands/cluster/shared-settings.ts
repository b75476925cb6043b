/** The settings that must be the same on all nodes, as a join token carries them from one configuration file to the next. */
import type { Document } from 'yaml';
import { UsageError } from '../../shell/failure.ts';

type Section = Readonly<Record<string, unknown>>;

interface SharedLink extends Section {
  /** The addresses of all nodes, in the order of `nodes`. */
  readonly peers?: readonly string[];
}

export interface SharedSettings {
  readonly quorum?: Section;
  readonly timing?: Section;
  readonly link_mode?: string;
  readonly links?: readonly SharedLink[];
}

interface WrittenFile extends SharedSettings {
  readonly node?: string;
  readonly nodes?: readonly string[];
  readonly links?: readonly (SharedLink & { readonly address?: string })[];
}

export function sharedSettingsOf({
  node = '',
  nodes = [],
  quorum,
  timing,
  link_mode,
  links,
}: WrittenFile): SharedSettings {
  const at = Math.max(0, nodes.indexOf(node));
  const shared = links?.map(({ address, interface: _local, peers, ...options }) => ({
    ...options,
    ...(peers === undefined ? {} : { peers: peers.toSpliced(at, 0, ...(address === undefined ? [] : [address])) }),
  }));
  return {
    ...(quorum === undefined ? {} : { quorum }),
    ...(timing === undefined ? {} : { timing }),
    ...(link_mode === undefined ? {} : { link_mode }),
    ...(shared === undefined ? {} : { links: shared }),
  };
}

/** This machine's address or interface on a link. */
export type LinkEnd = { readonly address: string } | { readonly interface: string };

/**
 * Writes the settings into a new configuration file. The daemon validates the result.
 *
 * @returns the number of links that were left out, because `ends` has no entry for them.
 */
export function applySharedSettings(document: Document, shared: SharedSettings, ends: readonly LinkEnd[]): number {
  const { quorum = {}, timing = {}, link_mode: linkMode, links = [] } = shared;
  const { node = '', nodes = [] } = document.toJS() as WrittenFile;
  if (links.length > 0 && ends.length > links.length)
    throw new UsageError(`expected one address per link (${links.length}), found ${ends.length}`);
  const own = ends.slice(0, links.length).map((end, index) => {
    const { peers, ...options } = links[index] ?? {};
    const others = peers?.filter((peer) => !('address' in end) || peer !== end.address);
    return { ...end, ...options, ...(others === undefined ? {} : { peers: others }) };
  });
  if (own.length > 0) document.set('links', document.createNode(own));
  if (linkMode !== undefined) document.set('link_mode', linkMode);
  if (Object.keys(timing).length > 0) document.set('timing', document.createNode(timing));
  // `two_node: true` is invalid in the file of a third node.
  const isThird = quorum['two_node'] === true && nodes.length > 0 && !nodes.includes(node);
  if (Object.keys(quorum).length > 0)
    document.set('quorum', document.createNode(isThird ? { ...quorum, two_node: 'auto' } : quorum));
  return links.length - own.length;
}
