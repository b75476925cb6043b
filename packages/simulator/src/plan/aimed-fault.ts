/** Faults whose node is chosen by its role when they happen, and which can wait for a command of the DC. */

/**
 * `host`: the member that runs the resource. `follower`: a member other than the DC. `spare`: a member other than the
 * host. `bystander`: neither the DC nor the host. `target`: the member that the awaited command is sent to.
 */
export const nodeRoles = ['dc', 'host', 'follower', 'spare', 'bystander', 'target'] as const;
export type NodeRole = (typeof nodeRoles)[number];

/** `move` moves the resource to the node. */
export const aimedActions = ['partition', 'pause', 'power', 'crash', 'leave', 'move'] as const;
export type AimedAction = (typeof aimedActions)[number];

export interface AimedFault {
  readonly kind: 'aimed';
  readonly action: AimedAction;
  readonly role: NodeRole;
  readonly resource: string;
  /** The fault waits until the DC sends this operation of the resource. A partition then begins before the command leaves. */
  readonly on?: string;
  readonly forMs: number;
}
