/** What the `service` commands need to know about a member before they replicate a service's directories. */
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

/** One step of testing whether ESP passes between two members. Both must have finished a step before the next one begins. */
export interface EspTest {
  readonly step: 'prepare' | 'send' | 'finish';
  /** A member that has neither address does nothing. */
  readonly addresses: readonly string[];
  readonly port: number;
  /** 64 hexadecimal digits. It is used only for this test. */
  readonly key: string;
}

export interface StorageSurveyRequest {
  /** A request with the same ID returns the result of the same inspection. */
  readonly id: string;
  readonly directories: readonly string[];
  readonly disks: readonly string[];
  /** Also looks for unused disks. */
  readonly findsSpares?: boolean;
  /** Also looks for the copies of volumes, on all disks. */
  readonly findsCopies?: boolean;
  readonly espTest?: EspTest;
}

const paths = Type.Array(Type.String({ pattern: '^/', maxLength: 4096 }), { maxItems: 64 });

export const storageSurveySchema = strictObject({
  id: Type.String({ maxLength: 64 }),
  directories: paths,
  disks: paths,
  findsSpares: Type.Optional(Type.Boolean()),
  findsCopies: Type.Optional(Type.Boolean()),
  espTest: Type.Optional(
    strictObject({
      step: Type.Enum(['prepare', 'send', 'finish']),
      addresses: Type.Array(Type.String({ pattern: '^[0-9A-Fa-f.:]{2,45}$' }), { minItems: 2, maxItems: 2 }),
      port: Type.Integer({ minimum: 1, maximum: 65_535 }),
      key: Type.String({ pattern: '^[0-9a-f]{64}$' }),
    }),
  ),
});

export interface StorageSurvey {
  /** The kernel module and the packages that are missing. */
  readonly missing: readonly string[];
  /** Whether the kernel can encrypt a volume's replication. Undefined if the node's agent lacks that option and the strict mode. */
  readonly encryption?: {
    readonly problem?: string;
    /** After the last step of an `espTest`. */
    readonly hasReceivedEsp?: boolean;
  };
  /** In the order of the request. */
  readonly disks: readonly DiskFacts[];
  readonly spares: readonly DiskFacts[];
  /** With `findsCopies`: their IDs. */
  readonly copies?: readonly string[];
  /** The disks that DRBD is using, by device number, each with the size of DRBD's device. A disk's name can change at a reboot. */
  readonly attached?: Readonly<Record<string, DiskFacts & { readonly deviceBytes: number }>>;
  /** In the order of the request. */
  readonly directories: readonly DirectoryFacts[];
  /** The device numbers and TCP ports of the DRBD resources that are running or configured. */
  readonly minors: readonly number[];
  readonly ports: readonly number[];
  /** The IDs of the local accounts, by name. */
  readonly users: Readonly<Record<string, number>>;
  readonly groups: Readonly<Record<string, number>>;
}

export interface DiskFacts {
  readonly path: string;
  /** A path that does not depend on the order in which the kernel finds the disks, if there is one. */
  readonly stablePath: string;
  /** Zero if it is not a block device. */
  readonly bytes: number;
  /** Why it must not be overwritten, as the rest of a sentence about it. */
  readonly problem?: string;
}

export interface Ownership {
  readonly path: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

export interface DirectoryFacts {
  readonly path: string;
  readonly exists: boolean;
  /** Why it cannot be replicated, as the rest of a sentence about it. */
  readonly problem?: string;
  /** The number of entries other than directories, and the space that all entries use. For a very large tree, a lower bound. */
  readonly files: number;
  readonly bytes: number;
  /** The latest modification of a file, as Unix time in milliseconds. */
  readonly modifiedAt: number;
  readonly uids: readonly number[];
  readonly gids: readonly number[];
  /** The names of the processes that have one of its files open for writing. */
  readonly writers: readonly string[];
  /** The existing directories above it, from the top down. */
  readonly parents: readonly Ownership[];
  /** The free space of the file system that contains its parent. */
  readonly freeBytes: number;
  /** It is the empty mount point that a volume leaves in place of the directory. */
  readonly isPrepared: boolean;
}
