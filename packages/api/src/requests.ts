/** Request types and the schemas that the daemon validates them against. */
import type { Change, Configuration } from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import { Ajv, type ValidateFunction } from 'ajv';
import { Type } from 'typebox';
import { consoleSchemas } from './console-requests.ts';
import { consoleSettingsSchemas } from './console-settings.ts';
import { copiesSchema } from './copies.ts';
import { procedureSchemas } from './procedures.ts';
import { replicationLoginSchema } from './replication-login.ts';
import { serviceMatchSchema, servicePlanSchema } from './service-definition.ts';
import { serviceReloadSchema } from './service-reload.ts';
import { newVersionSchema, versionPartSchema } from './service-versions.ts';
import { serviceSurveySchema } from './service-survey.ts';
import { strictObject } from './strict-object.ts';
import { takeoverSchema } from './takeover.ts';

/**
 * Relaxes admission control; sent as the query parameter `override`. `force` admits what is probably a mistake. `import` also
 * admits invalid names and values, for a configuration that was in use elsewhere. Neither lifts a limit or a safety guard.
 */
export type Override = 'force' | 'import';

/** Applies a change computed from a known CIB. Edits that conflict with later changes are rejected. */
export interface ChangeRequest {
  readonly change: Change;
  /** Reject the change unless the configuration is still at this epoch. */
  readonly ifEpoch?: number;
  /** The command as the user typed it, for the history. */
  readonly command?: string;
}

/** Replaces the whole configuration. */
export interface ReplaceRequest {
  readonly configuration: Configuration;
  readonly ifEpoch?: number;
  readonly command?: string;
}

export interface AttributesRequest {
  readonly node: string;
  /**
   * Transient attributes, which last until the node leaves. Null deletes one. Permanent attributes are part of the
   * configuration.
   */
  readonly values: Readonly<Record<string, string | null>>;
  /** Delay the update until the value has been stable for this long. */
  readonly dampenMs?: number;
}

export interface CleanUpRequest {
  readonly resource?: string;
  readonly node?: string;
  readonly operation?: string;
  readonly intervalMs?: number;
  /** Clear the whole operation history, not only failures, so that everything is probed again. */
  readonly isWhole?: boolean;
  /** Hand the running resources over to another cluster manager: they keep running and are not probed again. */
  readonly isGivenAway?: true;
}

export interface FenceRequest {
  readonly target: string;
  /** Default `reboot`. */
  readonly action?: 'off' | 'reboot' | 'on';
}

export interface ConfirmRequest {
  readonly target: string;
}

export interface DeviceRequest {
  readonly device: string;
  readonly action: 'monitor' | 'list' | 'status';
  readonly target?: string;
  readonly timeoutMs?: number;
}

export interface TrustDeviceRequest {
  readonly device: string;
  readonly target: string;
}

export interface TestAlertsRequest {
  /** Absent: test all alerts. */
  readonly alert?: string;
}

export interface UndoRequest {
  /** The epoch of the configuration to restore. */
  readonly epoch: number;
  /** Revert the commands since that configuration exactly. Otherwise the protections that they have added are kept. */
  readonly isUndo?: boolean;
}

export interface RotateKeyRequest {
  /** Offline nodes that the rotation should not wait for. */
  readonly without?: readonly string[];
}

/**
 * A change to the cluster-wide settings in every node's configuration file, such as links, timing or the cluster name.
 */
export type NetworkChange =
  /** Adds or modifies a link: its address on each node, and the options shared by all nodes. */
  | {
      readonly type: 'setLink';
      readonly link: number;
      /** Whether the link is being added. For an existing link, omitted settings are left unchanged. */
      readonly isNew: boolean;
      readonly addresses: Readonly<Record<string, string>>;
      readonly options: Readonly<Record<string, string | number | boolean>>;
    }
  | { readonly type: 'removeLink'; readonly link: number }
  /** Sets a value that is not specific to a link, such as `link_mode` or `timing.heartbeat`. */
  | { readonly type: 'setValue'; readonly name: string; readonly value: string | number }
  /** Changes the cluster's display name. Datagrams, arbiters and witnesses continue to use the original name. */
  | { readonly type: 'rename'; readonly name: string }
  /** Permanently removes a node from the expected members. */
  | { readonly type: 'removeNode'; readonly name: string }
  /**
   * Adds a node to the expected members, or updates the addresses of an offline one. `addresses` lists all nodes, each with
   * its known addresses by link number, because a configuration file may not name all members yet.
   */
  | {
      readonly type: 'addNode';
      readonly name: string;
      readonly addresses: Readonly<Record<string, Readonly<Record<string, string>>>>;
    }
  | { readonly type: 'setQuorum'; readonly settings: QuorumSettingsChange };

/** A change without effect. Its dry run makes every member test the witness. */
export const witnessTest: NetworkChange = { type: 'setQuorum', settings: {} };

export const isWitnessTest = (change: { readonly type: string; readonly settings?: object }): boolean =>
  change.type === 'setQuorum' && Object.keys(change.settings ?? {}).length === 0;

export type TieBreakerSetting = 'lowest' | 'highest' | readonly string[];

/** Settings of the `quorum` section. An omitted one is left unchanged, and null restores the default. */
export interface QuorumSettingsChange {
  /** Votes by node name. Other nodes keep theirs. */
  readonly votes?: Readonly<Record<string, number>>;
  readonly two_node?: 'auto' | null;
  readonly wait_for_all?: boolean | null;
  readonly auto_tie_breaker?: TieBreakerSetting | null;
  readonly last_man_standing?: true | null;
  /** In milliseconds. */
  readonly last_man_standing_window?: number | null;
  readonly allow_downscale?: true | null;
  readonly expected_votes?: number | null;
  /** Exactly one of `arbiter`, `disk` and `http`. */
  readonly device?: {
    readonly arbiter?: readonly string[];
    readonly disk?: string;
    readonly http?: string;
    readonly http_token?: string;
    readonly s3_credentials?: string;
    readonly algorithm?: 'ffsplit' | 'last_man_standing';
    readonly votes?: number;
    readonly tie_breaker?: TieBreakerSetting;
  } | null;
}

export interface NetworkRequest {
  readonly change: NetworkChange;
  /** All members check the change, and none applies it. */
  readonly isDryRun?: boolean;
}

const name = Type.String({ minLength: 1, maxLength: 1024 });
const clusterName = Type.String({ pattern: '^[^\\s]{1,64}$' });
const whole = Type.Integer({ minimum: 0 });
const optionalName = Type.Optional(name);
const tieBreaker = Type.Union([Type.Literal('lowest'), Type.Literal('highest'), Type.Array(name, { maxItems: 32 })]);
const enabledOrDefault = Type.Optional(Type.Union([Type.Literal(true), Type.Null()]));
const positiveOrDefault = Type.Optional(Type.Union([Type.Integer({ minimum: 1 }), Type.Null()]));
const quorumSettingsChange = strictObject({
  votes: Type.Optional(Type.Record(name, Type.Integer({ minimum: 0, maximum: 255 }))),
  two_node: Type.Optional(Type.Union([Type.Literal('auto'), Type.Null()])),
  wait_for_all: Type.Optional(Type.Union([Type.Boolean(), Type.Null()])),
  auto_tie_breaker: Type.Optional(Type.Union([...tieBreaker.anyOf, Type.Null()])),
  last_man_standing: enabledOrDefault,
  last_man_standing_window: positiveOrDefault,
  allow_downscale: enabledOrDefault,
  expected_votes: positiveOrDefault,
  device: Type.Optional(
    Type.Union([
      strictObject({
        arbiter: Type.Optional(Type.Array(name, { maxItems: 5 })),
        disk: optionalName,
        http: optionalName,
        http_token: optionalName,
        s3_credentials: optionalName,
        algorithm: Type.Optional(Type.Union([Type.Literal('ffsplit'), Type.Literal('last_man_standing')])),
        votes: Type.Optional(Type.Integer({ minimum: 1, maximum: 255 })),
        tie_breaker: Type.Optional(tieBreaker),
      }),
      Type.Null(),
    ]),
  ),
});
const version = strictObject({ adminEpoch: whole, epoch: whole, updates: whole });

const change = strictObject({
  base: version,
  edits: Type.Array(
    Type.Object({
      type: Type.Union([Type.Literal('set'), Type.Literal('insert'), Type.Literal('remove')]),
      path: Type.Array(Type.Union([name, strictObject({ id: name })]), { minItems: 1, maxItems: 32 }),
    }),
    { maxItems: 100_000 },
  ),
});

export const requestSchemas = {
  change: strictObject({
    change,
    ifEpoch: Type.Optional(whole),
    command: Type.Optional(Type.String({ maxLength: 4096 })),
  }),
  copies: copiesSchema,
  origin: strictObject({
    type: Type.Literal('service'),
    verb: name,
    service: name,
    run: Type.Optional(strictObject({ runId: name, command: Type.String({ maxLength: 4096 }) })),
  }),
  resiliencePreview: strictObject({
    change: Type.Optional(change),
    stoppedNode: optionalName,
    quorum: Type.Optional(quorumSettingsChange),
    removedLink: Type.Optional(Type.Integer({ minimum: 0, maximum: 7 })),
  }),
  replace: strictObject({
    configuration: Type.Object({}),
    ifEpoch: Type.Optional(whole),
    command: Type.Optional(Type.String({ maxLength: 4096 })),
  }),
  attributes: strictObject({
    node: name,
    values: Type.Record(name, Type.Union([Type.String({ maxLength: 65_536 }), Type.Null()])),
    dampenMs: Type.Optional(whole),
  }),
  cleanUp: strictObject({
    resource: optionalName,
    node: optionalName,
    operation: optionalName,
    intervalMs: Type.Optional(whole),
    isWhole: Type.Optional(Type.Boolean()),
    isGivenAway: Type.Optional(Type.Literal(true)),
  }),
  fence: strictObject({
    target: name,
    action: Type.Optional(Type.Union([Type.Literal('off'), Type.Literal('reboot'), Type.Literal('on')])),
  }),
  confirm: strictObject({ target: name }),
  device: strictObject({
    device: name,
    action: Type.Union([Type.Literal('monitor'), Type.Literal('list'), Type.Literal('status')]),
    target: optionalName,
    timeoutMs: Type.Optional(whole),
  }),
  trustDevice: strictObject({ device: name, target: name }),
  testAlerts: strictObject({ alert: optionalName }),
  undo: strictObject({ epoch: whole, isUndo: Type.Optional(Type.Boolean()) }),
  network: strictObject({
    change: Type.Union([
      strictObject({
        type: Type.Literal('setLink'),
        link: Type.Integer({ minimum: 0, maximum: 7 }),
        isNew: Type.Boolean(),
        addresses: Type.Record(name, name),
        options: Type.Record(name, Type.Union([name, Type.Number(), Type.Boolean()])),
      }),
      strictObject({ type: Type.Literal('removeLink'), link: Type.Integer({ minimum: 0, maximum: 7 }) }),
      strictObject({ type: Type.Literal('setValue'), name, value: Type.Union([name, Type.Number()]) }),
      strictObject({ type: Type.Literal('rename'), name: clusterName }),
      strictObject({ type: Type.Literal('removeNode'), name }),
      strictObject({ type: Type.Literal('addNode'), name, addresses: Type.Record(name, Type.Record(name, name)) }),
      strictObject({ type: Type.Literal('setQuorum'), settings: quorumSettingsChange }),
    ]),
    isDryRun: Type.Optional(Type.Boolean()),
  }),
  rotateKey: strictObject({ without: Type.Optional(Type.Array(name, { maxItems: 32 })) }),
  takeover: takeoverSchema,
  serviceSurvey: serviceSurveySchema,
  replicationLogin: replicationLoginSchema,
  serviceMatch: serviceMatchSchema,
  servicePlan: servicePlanSchema,
  serviceReload: serviceReloadSchema,
  newVersion: newVersionSchema,
  versionPart: versionPartSchema,
  ...consoleSchemas,
  ...procedureSchemas,
  ...consoleSettingsSchemas,
  empty: strictObject({}),
} as const;

export type RequestKind = keyof typeof requestSchemas;

/** Errors in one response. A wrong file can have millions. */
const errorsMax = 50;

const ajv = new Ajv({ allErrors: true });
const validators = new Map<RequestKind, ValidateFunction>();

/** Validates a request body against the schema for its kind. */
export function checkRequest<T>(kind: RequestKind, body: unknown): Result<T, string> {
  let validate = validators.get(kind);
  if (validate === undefined) {
    validate = ajv.compile(requestSchemas[kind]);
    validators.set(kind, validate);
  }
  if (validate(body)) return ok(body as T);
  return fail(ajv.errorsText(validate.errors?.slice(0, errorsMax), { dataVar: 'request' }));
}

/** Parses and validates the bytes of a request body. */
export function parseRequest<T>(kind: RequestKind, bytes: Uint8Array): Result<T, string> {
  let body: unknown;
  try {
    body = JSON.parse(new TextDecoder().decode(bytes));
  } catch (error) {
    return fail(`the request is not valid JSON: ${(error as Error).message}`);
  }
  return checkRequest<T>(kind, body);
}

/**
 * `details.reason` of a refused `NetworkChange`. `busy`: another change is in progress. `rolledBack`: the change passed
 * the checks, but did not work when it was applied.
 */
export type SettingsRefusal = 'busy' | 'rolledBack';
