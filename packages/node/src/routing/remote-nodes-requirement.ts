/**
 * Whether members must know remote nodes. An earlier release does not count what runs there, leads as soon as it is a member,
 * and would start it all a second time. So from the moment on that the cluster may connect to a remote node, members speak only
 * protocols that such a release does not: neither takes the other into its view. And what they save is in a format on which it
 * does not start, so that it cannot go back to it either.
 *
 * This begins only in a view whose members all know them, and before the first connection is ordered there. So a cluster can be
 * upgraded node by node, and its remote nodes are connected when the last member has this release.
 *
 * The same holds, with a later protocol and format, for bundles with a primitive inside.
 */
import {
  type Cib,
  clusterOption,
  type Configuration,
  connectedNodes,
  type ConnectionKind,
  connectsRemoteNodes,
  hasBeenObeyed,
  hasGuestNodes,
  obeyedTerm,
  runsBundles,
} from '@systole/cib';
import { type Controller, mayRun } from '@systole/crm';
import { bundlesProtocol, remoteNodesProtocol, type View } from '@systole/messaging';
import { bundlesCibFormat, type CibFormat, cibFormat, remoteNodesCibFormat } from '../context/contract.ts';
import type { MessagingSettings } from './messaging-settings.ts';
import type { NodeContext } from './node-context.ts';
import type { Persistence } from './persistence.ts';

interface RemoteNodesRequirementParts {
  readonly crm: Pick<Controller, 'cib' | 'state'>;
  readonly settings: MessagingSettings;
  readonly persistence: Persistence;
  readonly view: () => View | undefined;
  /** As it was when this node last ran. */
  readonly format: CibFormat;
}

const news: Readonly<Record<CibFormat, string>> = {
  [cibFormat]: 'the cluster has no remote nodes any more: earlier releases are let in again',
  [remoteNodesCibFormat]: 'the cluster has remote nodes: a release that does not know them is not let in from now on',
  [bundlesCibFormat]: 'the cluster runs primitives inside bundles: a release that cannot is not let in from now on',
};

export class RemoteNodesRequirement {
  readonly #parts: RemoteNodesRequirementParts;
  readonly #context: NodeContext;
  #format: CibFormat;
  /** The configuration that was looked at last: most changes of a CIB are none of it. */
  #seen: { readonly configuration: Configuration; readonly kinds: ReadonlySet<ConnectionKind> } | undefined;

  constructor(parts: RemoteNodesRequirementParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
    this.#format = parts.format;
  }

  /** The CIB has changed, or this member may act in another view. */
  look(): void {
    const { crm, settings, persistence } = this.#parts;
    if (!this.#isKnownToAll()) return;
    const format = this.#formatFor(crm.cib);
    if (format === this.#format) return;
    this.#format = format;
    settings.requireFormat(format);
    persistence.requireFormat(format);
    persistence.save();
    const event = format === cibFormat ? 'remotes.notRequired' : 'remotes.required';
    this.#context.report('node', 'info', event, news[format], {});
  }

  /** A member that is alone for a moment, while it starts, must still find to members of an earlier release. */
  #isKnownToAll(): boolean {
    const { crm, view } = this.#parts;
    const { isAgreed, quorum, viewNumber } = crm.state;
    const { tag, protocol = 0 } = view() ?? {};
    const mayAct = quorum === 'held' || clusterOption(crm.cib.configuration, 'no-quorum-policy') === 'ignore';
    return isAgreed && mayAct && tag?.number === viewNumber && protocol >= remoteNodesProtocol;
  }

  #formatFor(cib: Cib): CibFormat {
    const { configuration } = cib;
    if (this.#seen?.configuration !== configuration)
      this.#seen = { configuration, kinds: new Set(connectedNodes(configuration).map(({ kind }) => kind)) };
    const { kinds } = this.#seen;
    const { protocol = 0 } = this.#parts.view() ?? {};
    if (kinds.has('bundle') && runsBundles(configuration) && protocol >= bundlesProtocol) return bundlesCibFormat;
    return usesRemoteNodes(cib, kinds) ? remoteNodesCibFormat : cibFormat;
  }
}

function usesRemoteNodes(cib: Cib, kinds: ReadonlySet<ConnectionKind>): boolean {
  if (kinds.has('guest') && hasGuestNodes(cib.configuration)) return true;
  if (kinds.has('remote')) return connectsRemoteNodes(cib.configuration) || hasBeenObeyed(cib);
  // A connection was deleted, and its node not emptied before.
  return cib.status.nodes.some(({ other, history }) => other?.[obeyedTerm] !== undefined && history.some(mayRun));
}
