/**
 * Locks out releases without remote node support once the cluster uses remote nodes. Such a release ignores the
 * services on them, becomes DC as soon as it joins, and would start them a second time. Members therefore require a
 * protocol version that it lacks, so neither side admits the other. They also save the CIB in a format that it refuses,
 * which prevents a downgrade.
 *
 * The requirement takes effect only in a view in which all members support remote nodes, and before the first
 * connection is started. A cluster can thus be upgraded node by node, and connects its remote nodes after the last
 * upgrade.
 *
 * Bundles that contain a primitive are handled the same way, with a later protocol and format.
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
  /** The CIB format at this node's last shutdown. */
  readonly format: CibFormat;
}

const formatMessages: Readonly<Record<CibFormat, string>> = {
  [cibFormat]: 'the cluster no longer has remote nodes: earlier releases can join again',
  [remoteNodesCibFormat]: 'the cluster has remote nodes: releases without remote node support can no longer join',
  [bundlesCibFormat]: 'the cluster runs primitives inside bundles: releases without that support can no longer join',
};

export class RemoteNodesRequirement {
  readonly #parts: RemoteNodesRequirementParts;
  readonly #context: NodeContext;
  #format: CibFormat;
  /** Cache for the last configuration seen. Most CIB changes affect only the status. */
  #seen: { readonly configuration: Configuration; readonly kinds: ReadonlySet<ConnectionKind> } | undefined;

  constructor(parts: RemoteNodesRequirementParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
    this.#format = parts.format;
  }

  /** Re-evaluates the requirement. Call when the CIB has changed or this member may act in a new view. */
  check(): void {
    const { crm, settings, persistence } = this.#parts;
    if (!this.#isKnownToAll()) return;
    const format = this.#formatFor(crm.cib);
    if (format === this.#format) return;
    this.#format = format;
    settings.requireFormat(format);
    persistence.requireFormat(format);
    persistence.save();
    const event = format === cibFormat ? 'remotes.notRequired' : 'remotes.required';
    this.#context.report('node', 'info', event, formatMessages[format], {});
  }

  /**
   * Whether an agreed view that may act supports remote nodes. A member that is briefly alone at startup must still be
   * able to join members on an earlier release.
   */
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
  // A connection may have been deleted while its node was still running resources.
  return cib.status.nodes.some(({ other, history }) => other?.[obeyedTerm] !== undefined && history.some(mayRun));
}
