/** What operators do to the cluster while it runs. */

/** A person's command, given through a random node that is up. */
export type OperatorCommand =
  | { readonly type: 'standby' | 'online'; readonly node: number }
  | { readonly type: 'cleanUp'; readonly resource: string }
  | { readonly type: 'move'; readonly resource: string; readonly node: number }
  | { readonly type: 'clear'; readonly resource: string }
  | ResourceCommand
  /** Of one node, or of the whole cluster. Ends with the faults. */
  | { readonly type: 'maintenance'; readonly node?: number; readonly isOn: boolean }
  /** Forgets all that is known of a resource, everywhere or on one node. */
  | { readonly type: 'refresh'; readonly resource: string; readonly node?: number }
  /** Takes a node out of the configuration, whether it runs or not; it comes back by itself when it joins. */
  | { readonly type: 'removeNode'; readonly node: number }
  | { readonly type: 'fence'; readonly node: number; readonly action: 'off' | 'reboot' }
  /** Submits the statement with this mistake of the seed (`mistakes.ts`), and undoes it later if it is accepted. */
  | { readonly type: 'mistake'; readonly index: number }
  /** A new cluster key for all. */
  | { readonly type: 'rotateKey' }
  /** A link more, or less, for all. What came to no end is asked for again after the faults. */
  | { readonly type: 'addLink' | 'removeLink'; readonly link: number }
  /** Ends the wait for nodes that have not been seen. */
  | { readonly type: 'quorumProceed' };

/** Of a resource's configuration, while it may run. */
export type ResourceCommand =
  | { readonly type: 'stop' | 'start'; readonly resource: string }
  /** Of a primitive; `value` unless another name is given. */
  | { readonly type: 'parameter'; readonly resource: string; readonly name?: ParameterName; readonly value: number }
  | { readonly type: 'agentType'; readonly resource: string; readonly agent: SimulatedAgent }
  /** Unmanaged it is left alone. Ends with the faults. */
  | { readonly type: 'managed'; readonly resource: string; readonly isOn: boolean }
  | { readonly type: 'cloneKind'; readonly resource: string; readonly kind: CloneKind }
  /** Of the bundle: at most as many as it had at the beginning. */
  | { readonly type: 'replicas'; readonly resource: string; readonly count: number }
  /** Of a primitive, group or clone, or of a member of a group. */
  | { readonly type: 'delete'; readonly resource: string }
  /** What runs is to go on under another name, or under its first one again. */
  | { readonly type: 'rename'; readonly resource: string }
  /** As it was at the beginning, but for its address, where one is given. */
  | { readonly type: 'create'; readonly resource: string; readonly address?: number }
  /** Replaces the whole configuration by that of the beginning without one resource; all others get an address, if given. */
  | { readonly type: 'import'; readonly resource: string; readonly address?: number };

/**
 * What an agent is told of its service: `address` says which service is meant, `value` is read when it starts, and `level`
 * when it starts and again when it is told to.
 */
export const parameterNames = ['address', 'value', 'level'] as const;
export type ParameterName = (typeof parameterNames)[number];
/** An anonymous clone runs once a node, a unique one up to twice. */
export const cloneKinds = ['anonymous', 'unique', 'promotable'] as const;
type CloneKind = (typeof cloneKinds)[number];
export const simulatedAgents = ['sim:service', 'sim:mount', 'other:service'] as const;
export type SimulatedAgent = (typeof simulatedAgents)[number];
