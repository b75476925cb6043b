/** Reading the definition of a service, and making a service match one. */
import { Type } from 'typebox';
import { type Release, releaseSchema } from './service-versions.ts';
import { strictObject } from './strict-object.ts';

/** The options of a service, as in the stack file. The OpenAPI generator replaces this schema with that of the table of options. */
export type ServiceDefinition = Readonly<Record<string, unknown>>;

export interface DefinedService {
  readonly name: string;
  /** It includes the manual edits that an option can express. Secrets are masked. */
  readonly definition: ServiceDefinition;
  /** One line for each difference between the resources and the stored definition. */
  readonly manualEdits: readonly string[];
  /** Of the configuration that has this definition. Send it as `base` with a change. */
  readonly epoch: number;
}

export interface ServiceMatchRequest {
  readonly name: string;
  /** An option that it omits returns to its default. A masked secret keeps its value. */
  readonly definition: ServiceDefinition;
  /**
   * The `epoch` at which the definition was read. The change fails with `conflict` if the service has changed since then, up to the
   * moment when the change has its turn. The default is the time of the request.
   */
  readonly base?: number;
  /** Checks the nodes and returns the differences, but changes nothing. */
  readonly isDryRun?: boolean;
  /** Like `systole --force`: a failed check of the nodes is only a warning. */
  readonly isForced?: boolean;
}

export interface ServiceMatch {
  readonly action: 'added' | 'changed' | 'unchanged';
  /** By the name of the shell's option, with secrets masked. */
  readonly differences: readonly {
    readonly option: string;
    readonly before: readonly string[];
    readonly after: readonly string[];
  }[];
  /** The warnings and notes of the checks. */
  readonly remarks: readonly string[];
  /**
   * The procedure that has been started. `GET /v1/procedures` reports it, and then its outcome. It is absent if nothing remains to
   * be done.
   */
  readonly runId?: string;
}

/** A `service` command of the shell. `match` adds or changes a service, as an entry of a stack file does. */
export interface ServiceCommandRequest {
  readonly verb:
    | 'add'
    | 'match'
    | 'set'
    | 'remove'
    | 'restart'
    | 'deploy'
    | 'publish'
    | 'run'
    | 'replace-copy'
    | 'rotate-password'
    | 'backup'
    | 'restore';
  readonly name: string;
  /** For the status and the history. */
  readonly commandLine: string;
  /** For `add` and `match`, the whole definition. For `set`, the options to change. */
  readonly definition?: object;
  /** The definition that the author has seen, which is absent if the service did not exist. A later change of it is not reverted. */
  readonly seen?: { readonly definition?: object };
  /** The absolute directory in which relative paths start. */
  readonly directory?: string;
  readonly isDryRun?: boolean;
  readonly isForced?: boolean;
  /** The plan may contain questions for the author. */
  readonly mayAsk?: boolean;
  /** The dry run checks a command that follows immediately, so it may start a stopped database server to inspect it. */
  readonly willApply?: boolean;
  /** For `set`: the options, or their values, to remove. */
  readonly removals?: readonly { readonly key: string; readonly value?: string }[];
  /** For `set`: the volume is to fill its disks. */
  readonly grows?: boolean;
  /** For `deploy`, as are the next four fields. */
  readonly release?: Release;
  readonly others?: readonly string[];
  readonly node?: string;
  readonly minUptimeMs?: number;
  readonly isOnceChecked?: boolean;
  /** For `publish`, as are the next two fields. */
  readonly paths?: readonly string[];
  readonly restores?: string;
  readonly reviewed?: Readonly<Record<string, string>>;
  /** For `replace-copy`, as are the next two fields. */
  readonly from?: string;
  readonly to?: string;
  readonly device?: string;
  /** For `restore`, which replaces the data: Unix time in milliseconds. The default is the latest state. */
  readonly at?: number;
  /** For `restore`: the author has confirmed its preview. */
  readonly isConfirmed?: boolean;
  /** For `backup`: a restore test instead of a full backup. */
  readonly isTest?: boolean;
}

export interface ServicePlanRequest {
  /** Each is planned for the present state of the cluster. */
  readonly commands: readonly ServiceCommandRequest[];
}

export interface ServicePlans {
  /** A plan or a refusal for each command. Their fields are not specified. */
  readonly results: readonly object[];
}

const word = Type.String({ maxLength: 4096 });
const [words, flag] = [Type.Optional(Type.Array(word)), Type.Optional(Type.Boolean())];

const commandSchema = strictObject({
  verb: Type.Enum([
    'add',
    'match',
    'set',
    'remove',
    'deploy',
    'publish',
    'run',
    'replace-copy',
    'rotate-password',
    'restart',
    'backup',
    'restore',
  ]),
  name: word,
  commandLine: Type.String({ minLength: 1, maxLength: 3000 }),
  definition: Type.Optional(Type.Object({})),
  seen: Type.Optional(strictObject({ definition: Type.Optional(Type.Object({})) })),
  directory: Type.Optional(Type.String({ pattern: '^/', maxLength: 4096 })),
  isDryRun: flag,
  isForced: flag,
  mayAsk: flag,
  willApply: flag,
  removals: Type.Optional(Type.Array(strictObject({ key: word, value: Type.Optional(Type.String()) }))),
  grows: flag,
  release: Type.Optional(releaseSchema),
  others: words,
  node: Type.Optional(word),
  minUptimeMs: Type.Optional(Type.Number({ minimum: 0 })),
  isOnceChecked: flag,
  paths: words,
  restores: Type.Optional(word),
  reviewed: Type.Optional(Type.Record(Type.String(), word)),
  from: Type.Optional(word),
  to: Type.Optional(word),
  device: Type.Optional(word),
  isConfirmed: flag,
  isTest: flag,
  at: Type.Optional(Type.Integer({ minimum: 0, maximum: 8e15 })),
});

/** A stack file has at most as many services. */
export const servicePlanSchema = strictObject({ commands: Type.Array(commandSchema, { maxItems: 1000 }) });

export const serviceMatchSchema = strictObject({
  name: Type.String({ minLength: 1, maxLength: 256 }),
  definition: Type.Object({}),
  base: Type.Optional(Type.Integer({ minimum: 0 })),
  isDryRun: Type.Optional(Type.Boolean()),
  isForced: Type.Optional(Type.Boolean()),
});
