/** Reading the definition of a service, and making a service match one. */
import type { PlanStep } from './plan-step.ts';
import { Type } from 'typebox';
import type { Release } from './service-versions.ts';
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
   * be done. A change of both the volume and other options starts a second procedure after this one.
   */
  readonly runId?: string;
}

/** A command that the daemon has the shell's code execute. `match` adds or changes the service. */
export interface ServiceCommand extends Omit<ServiceMatchRequest, 'definition' | 'base'> {
  readonly verb: 'match' | 'deploy' | 'publish' | 'run' | 'remove';
  readonly definition?: ServiceDefinition;
  /** What the author has seen. `match` is refused if it would revert a later change. */
  readonly seen?: { readonly definition?: ServiceDefinition };
  readonly release?: Release;
  /** `publish` is refused unless the files still have the `digests` that its dry run has reported. */
  readonly reviewed?: Readonly<Record<string, string>>;
}

/** What such a command has printed, when its procedure or job has started, or when it has ended. */
export interface ServiceCommandReport extends Pick<ServiceMatch, 'remarks' | 'runId'> {
  readonly hasEnded: boolean;
  /** Present if the command is only waiting for its turn. */
  readonly waitsFor?: string;
  readonly text: string;
  /** What a dry run has predicted. */
  readonly steps?: readonly PlanStep[];
  /** Of the files that `publish` has read, by service. */
  readonly digests?: Readonly<Record<string, string>>;
  readonly match?: Pick<ServiceMatch, 'action' | 'differences'>;
}

export const serviceMatchSchema = strictObject({
  name: Type.String({ minLength: 1, maxLength: 256 }),
  definition: Type.Object({}),
  base: Type.Optional(Type.Integer({ minimum: 0 })),
  isDryRun: Type.Optional(Type.Boolean()),
  isForced: Type.Optional(Type.Boolean()),
});
