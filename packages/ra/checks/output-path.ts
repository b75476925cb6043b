/** Where a node keeps what the checks of a resource have printed when they last failed. */

export const checkKinds = ['health', 'standby'] as const;
export type CheckKind = (typeof checkKinds)[number];

/** @param agentState `HA_RSCTMP` */
export const checkOutputPath = (agentState: string | undefined, resource: string, kind: CheckKind): string =>
  `${agentState ?? '/run/resource-agents'}/${kind}-check-${resource.replace(/:\d+$/, '')}.log`;
