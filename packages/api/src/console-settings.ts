/**
 * Settings that the daemon passes to `systole-console` through a directory that both can read. That process is
 * unprivileged and cannot read the configuration file or the cluster key. The TLS certificate and its key are in the
 * same directory.
 */
import { Type } from 'typebox';
import { revocationsMax } from './console-notice.ts';
import type { ConsoleCeiling } from './console.ts';
import { strictObject } from './strict-object.ts';

export const consoleFiles = {
  settings: 'settings.json',
  certificate: 'certificate.pem',
  key: 'key.pem',
  /** The daemon's socket, reserved for `systole-console`. */
  socket: 'console.sock',
} as const;

export interface ListenAddress {
  /** Absent: listen on all addresses. */
  readonly host?: string;
  readonly port: number;
}

/** Monitoring routes that can be opened to clients without a token. */
export type OpenToAll = 'here' | 'health';

export interface ConsoleSettings {
  readonly format: 'systole-console/1';
  readonly cluster: string;
  readonly node: string;
  /** Absent if the web console is disabled. */
  readonly pages?: { readonly listen: ListenAddress };
  /** Absent if the monitoring port is disabled. */
  readonly metrics?: {
    readonly listen: ListenAddress;
    /** SHA-256 digest of each accepted token, in hexadecimal. */
    readonly tokens: readonly string[];
    readonly open: readonly OpenToAll[];
  };
}

/** Enables the monitoring port. Omitted settings are left unchanged. */
export interface MetricsRequest {
  /** `ADDRESS:PORT`, or only a port to listen on all addresses. */
  readonly listen?: string;
  readonly open?: readonly OpenToAll[];
}

/** Enables the web console. Omitted settings are left unchanged. */
export interface ConsoleRequest {
  readonly listen?: string;
  readonly may?: ConsoleCeiling;
}

/** Requests a sign-in link for the calling user. */
export interface LinkRequest {
  /** Whether the session is read-only. */
  readonly look?: boolean;
  /** How long the session grants read access. */
  readonly forMs?: number;
}

export interface ConsoleAccess {
  readonly node: string;
  readonly url: string;
  /** SHA-256 fingerprint of the certificate, if it is not signed by an authority that browsers know. */
  readonly print?: string;
  /** See `MetricsAccess.isUp`. */
  readonly isUp: boolean;
  readonly start?: string;
}

export interface ConsoleLink extends ConsoleAccess {
  /** Expiry time, in milliseconds since the Unix epoch. */
  readonly until: number;
}

/** Selects whose sessions to revoke. Without any field, the caller's. */
export interface RevokeSessionsRequest {
  readonly user?: string;
  readonly all?: true;
}

export interface SessionsRevoked {
  /** Absent if the sessions of all users were revoked. */
  readonly user?: string;
  /** Nodes that have not confirmed the revocation. They receive it when they become reachable. */
  readonly unreached: readonly string[];
}

const name = Type.String({ minLength: 1, maxLength: 256 });

export const consoleSettingsSchemas = {
  endPasses: Type.Object(
    { user: Type.Optional(name), all: Type.Optional(Type.Literal(true)) },
    { additionalProperties: false, maxProperties: 1 },
  ),
  consoleNotice: Type.Object({
    node: name,
    url: Type.Optional(Type.String({ pattern: '^https://', maxLength: 512 })),
    revocations: Type.Array(
      Type.Object({
        at: Type.Number(),
        user: Type.Optional(name),
        session: Type.Optional(Type.Object({ id: name, until: Type.Number() })),
      }),
      { maxItems: revocationsMax },
    ),
  }),
  enableConsole: strictObject({
    listen: Type.Optional(Type.String({ minLength: 1, maxLength: 256 })),
    may: Type.Optional(Type.Union([Type.Literal('look'), Type.Literal('operate'), Type.Literal('configure')])),
  }),
  consoleLink: strictObject({
    look: Type.Optional(Type.Boolean()),
    forMs: Type.Optional(Type.Integer({ minimum: 60_000, maximum: 34_560_000_000 })),
  }),
  enableMetrics: strictObject({
    listen: Type.Optional(Type.String({ minLength: 1, maxLength: 256 })),
    open: Type.Optional(
      Type.Array(Type.Union([Type.Literal('here'), Type.Literal('health')]), { maxItems: 2, uniqueItems: true }),
    ),
  }),
} as const;

/** Everything needed to configure a monitoring system. */
export interface MetricsAccess {
  readonly node: string;
  readonly url: string;
  /** `ADDRESS:PORT` of each node whose address this node knows. */
  readonly targets: readonly string[];
  readonly token: string;
  /** The CA certificate in PEM format. Absent if the configuration file specifies its own certificate. */
  readonly authority?: string;
  /**
   * False if `systole-console` is not responding yet. On systems without systemd, `start` then has the command that
   * starts it.
   */
  readonly isUp: boolean;
  readonly start?: string;
}
