/** The checks that `standby-files` and `standby-check` configure. */

/** One member's results. */
export interface StandbyReport {
  /** The cluster key that the digests are derived from. Members differ in it during a key rotation. */
  readonly keyId: number;
  readonly results: readonly StandbyResult[];
}

export interface StandbyResult {
  /** The resource that has the meta attribute, which may be a group or clone. */
  readonly resource: string;
  /** The primitives that inherit it. */
  readonly primitives: readonly string[];
  readonly isRunning: boolean;
  /** The command failed, or the files could not be read. */
  readonly failure?: { readonly kind: 'command' | 'unreadable'; readonly text: string };
  /** The command failed beside a running instance of a hot standby. */
  readonly restartFailure?: string;
  readonly files?: readonly FileFacts[];
  /** The other files that `files` refer to, such as certificates. */
  readonly referencedFiles?: readonly FileFacts[];
}

export interface FileFacts {
  readonly path: string;
  readonly type: 'file' | 'directory' | 'other' | 'missing';
  /** A keyed digest. It reveals nothing about the content without the cluster key. */
  readonly content?: string;
  /** In octal. */
  readonly mode?: string;
  /** `user:group`, by name where the node has one. */
  readonly owner?: string;
  /** Time since the last change. For a missing file, that of its directory. */
  readonly ageMs: number;
}

/** Why a resource might not start on a node, or would behave differently there. */
export interface StandbyProblem {
  /** `restart`: the command fails on a node where a hot standby is running, so that instance could not start again. */
  readonly kind: 'command' | 'unreadable' | 'files' | 'restart';
  readonly resource: string;
  readonly primitives: readonly string[];
  readonly node: string;
  readonly text: string;
  readonly fix: string;
  /** For `files`: another node has the same files as this one. */
  readonly isShared?: true;
  /** For `files`: only referenced files differ. Nobody has listed them, so the problem never blocks an operation. */
  readonly isUnlisted?: true;
  /** For `files` that a deployment may still be copying: when to report them, in milliseconds since the Unix epoch. */
  readonly toleratedUntil?: number;
}
