/**
 * What the daemon tells `systole-console`, in a folder that both can read: a process without rights sees neither the node's
 * file nor the folder of keys. The certificate and its key lie beside the settings.
 */
import { Type } from 'typebox';
import { revocationsMax } from './console-notice.ts';
import type { ConsoleCeiling } from './console.ts';

export const consoleFiles = {
  settings: 'settings.json',
  certificate: 'certificate.pem',
  key: 'key.pem',
  /** The daemon's socket for this process alone. */
  socket: 'console.sock',
} as const;

/** What monitoring asks, of the process and the process of the daemon. */
export const monitoringRoutes = {
  metrics: '/metrics',
  health: '/health',
  /** `/here/RESOURCE?role=promoted`. */
  here: '/here',
} as const;

export interface ListenAddress {
  /** Absent: all addresses of the machine. */
  readonly host?: string;
  readonly port: number;
}

/** What monitoring may ask without a token. */
export type OpenToAll = 'here' | 'health';

export interface ConsoleSettings {
  readonly format: 'systole-console/1';
  readonly cluster: string;
  readonly node: string;
  /** Absent: browsers have no port. */
  readonly pages?: { readonly listen: ListenAddress };
  /** Absent: monitoring has no port. */
  readonly metrics?: {
    readonly listen: ListenAddress;
    /** SHA-256 of each token that is accepted, in hexadecimal digits. */
    readonly tokens: readonly string[];
    readonly open: readonly OpenToAll[];
  };
}

const strict = { additionalProperties: false } as const;

/** How a node is opened to monitoring; what is absent stays as it is. */
export interface MetricsRequest {
  /** `ADDRESS:PORT`, or a port of all addresses. */
  readonly listen?: string;
  readonly open?: readonly OpenToAll[];
}

/** How a node is opened to browsers; what is absent stays as it is. */
export interface ConsoleRequest {
  readonly listen?: string;
  readonly may?: ConsoleCeiling;
}

/** A link that signs in whoever makes it. */
export interface LinkRequest {
  /** The pass only looks. */
  readonly look?: boolean;
  /** Looking lasts so long. */
  readonly forMs?: number;
}

export interface ConsoleAccess {
  readonly node: string;
  readonly url: string;
  /** SHA-256 of the certificate, where browsers cannot know who has signed it. */
  readonly print?: string;
  /** As in `MetricsAccess`. */
  readonly isUp: boolean;
  readonly start?: string;
}

export interface ConsoleLink extends ConsoleAccess {
  /** Milliseconds since 1970. */
  readonly until: number;
}

/** Whose passes end; without a field, those of the caller. */
export interface EndPassesRequest {
  readonly user?: string;
  readonly all?: true;
}

export interface PassesEnded {
  /** Absent: everybody's. */
  readonly user?: string;
  /** Nodes that have not confirmed it; they are told when they can be. */
  readonly unreached: readonly string[];
}

const name = Type.String({ minLength: 1, maxLength: 256 });

export const consoleSettingsSchemas = {
  endPasses: Type.Object(
    { user: Type.Optional(name), all: Type.Optional(Type.Literal(true)) },
    { ...strict, maxProperties: 1 },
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
  enableConsole: Type.Object(
    {
      listen: Type.Optional(Type.String({ minLength: 1, maxLength: 256 })),
      may: Type.Optional(Type.Union([Type.Literal('look'), Type.Literal('operate'), Type.Literal('configure')])),
    },
    strict,
  ),
  consoleLink: Type.Object(
    {
      look: Type.Optional(Type.Boolean()),
      forMs: Type.Optional(Type.Integer({ minimum: 60_000, maximum: 34_560_000_000 })),
    },
    strict,
  ),
  enableMetrics: Type.Object(
    {
      listen: Type.Optional(Type.String({ minLength: 1, maxLength: 256 })),
      open: Type.Optional(
        Type.Array(Type.Union([Type.Literal('here'), Type.Literal('health')]), { maxItems: 2, uniqueItems: true }),
      ),
    },
    strict,
  ),
} as const;

/** Everything that monitoring has to be told. */
export interface MetricsAccess {
  readonly node: string;
  readonly url: string;
  /** `ADDRESS:PORT` of each node, as far as this one knows their addresses. */
  readonly targets: readonly string[];
  readonly token: string;
  /** Who has signed the certificate, as PEM; absent where the node's file names a certificate. */
  readonly authority?: string;
  /** False: `systole-console` does not answer yet; `start` says how it is started where no systemd does it. */
  readonly isUp: boolean;
  readonly start?: string;
}
