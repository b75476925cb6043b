/** What a kind of database supplies to the database suite. Scripts run as root in a shell. */
import type { Protocol } from '../../lab/database-connections.ts';
import type { Scene } from '../faults.ts';
import type { Setup } from '../setup.ts';
import type { Kind } from '../soak.ts';

/** A choice that an administrator has made before the cluster exists. */
export interface Setting {
  /** Runs on every node, before the servers start. `$shared` is a directory that all nodes see, and n1 runs first. */
  readonly files?: string;
  /** Runs on n1, when its stand-alone server has the schema. */
  readonly statements?: string;
}

export interface Database extends Pick<
  Setup,
  'needs' | 'request' | 'mainProcess' | 'worker' | 'logFiles' | 'brokenConfiguration'
> {
  /** As in `systole KIND setup`. */
  readonly kind: Protocol;
  readonly service: string;
  readonly unit: string;
  readonly port: number;
  /** The port to which a standby connects, if it is another. */
  readonly replicationPort?: number;
  /** The mount point of the data disk. */
  readonly dataDirectory: string;
  /** The server's own directory on that disk, if the disk also has other files. */
  readonly serverDirectory?: string;
  readonly hasStrictMode: boolean;
  /** If replication is asynchronous: the manual's limit for a failover. */
  readonly lossMsMax?: number;

  /** Runs on every node, before the settings. */
  readonly prepare: string;
  /** Creates `orders` and the clients' account on the stand-alone server. */
  readonly schema: string;
  readonly settings: Readonly<Record<string, Setting>>;

  /** On the client, as in `Setup`. */
  readonly readBack: string;
  readonly isReady: string;
  /** On the client: writes so much that the primary discards what an absent standby would need. */
  readonly bulkWrite: string;
  /** On the primary: removes the logs that the server itself no longer needs. */
  readonly purgeLogs: string;
  /** On the primary: dumps the data, and restores it under another name. */
  readonly dumpAndRestore: string;
  /** On the primary: rewrites the stored form of `orders`. */
  readonly rewrite: string;
  /** On a standby: keeps it from applying what it receives for 20 s, as a backup may. It does not wait for that. */
  readonly delayApplying: string;
  /** Promotes `scene.standby`, as the manual describes for the loss of all current copies. */
  readonly forcePromotion: (scene: Scene) => Promise<unknown>;

  /** The faults and the administration that only this kind has. */
  readonly faults: readonly Kind[];
}

/** Creates a certificate for all nodes from an intermediate CA, in `/etc/db-tls`, with the file names that certbot uses. */
export const intermediateCertificate = (owner: string): string => `cd $shared
if [ ! -d tls ]; then
  mkdir tls; cd tls
  issue() { name=$1; shift; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$name -keyout $name.key -out $name.pem "$@"; }
  issue root
  issue chain -CA root.pem -CAkey root.key
  issue cert -CA chain.pem -CAkey chain.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:db.example.org
  cat cert.pem chain.pem >fullchain.pem
fi
install -d /etc/db-tls; cd $shared/tls; install -o ${owner} -m 600 cert.key cert.pem chain.pem fullchain.pem /etc/db-tls`;
