/**
 * What kind of command has made a change. Admission control and `undo` decide by the origin; the command's text is only shown.
 *
 * An origin states the author's intent, and protects against mistakes. It grants no permission: the ACLs apply to every change.
 */

/** One run of a procedure. Its commits are undone together. */
export interface ProcedureRun {
  readonly runId: string;
  readonly command: string;
}

export interface ServiceOrigin {
  readonly type: 'service';
  /** The subcommand, such as `set` or `deploy`. */
  readonly verb: string;
  /** The only service whose volume the change may alter. */
  readonly service: string;
  readonly run?: ProcedureRun;
}

export type Origin =
  | ServiceOrigin
  /** `configure undo`, which has returned to this configuration. */
  | { readonly type: 'undo'; readonly epoch: number }
  /** `cibadmin`, with which an agent or a hook may have written any of its state. */
  | { readonly type: 'cibadmin'; readonly action: 'create' | 'delete' | 'edit' }
  /** `crm_attribute`, with which an agent or a hook may have written this attribute or property. */
  | { readonly type: 'attribute'; readonly name: string }
  | { readonly type: 'other' };

/** The origin of a request or of a history record. */
export const originOf = ({ origin }: { readonly origin?: Origin }): Origin => origin ?? { type: 'other' };

/** Agents and hooks use only Pacemaker's tools. */
export const mayWriteAgentState = ({ type }: Origin): boolean => type === 'cibadmin' || type === 'attribute';
