/** The secrets that the servers of a replicated database share. The daemon puts the same files on every node. */
import { hash } from 'node:crypto';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { isTrue } from '../../src/ocf-values.ts';
import type { AgentCall } from '../../src/resident.ts';

export const credentialFiles = { password: 'password', certificate: 'certificate.pem', key: 'key.pem' } as const;

/** After the first rotation, this file has the passwords between the nodes, one on each line. */
export const rotationFile = 'rotation';
/** An agent's mark with the digest of the passwords that its server accepts. A rotation waits for it. */
export const passwordsMark = 'passwords';

export const passwordsDigest = (passwords: readonly string[]): string => hash('sha256', passwords.join('\n'));

export interface Credentials {
  readonly directory: string;
  /** That of the cluster's own accounts. Undefined if this node has not been set up. */
  readonly password: string | undefined;
  /** This node logs in to the others with the first one, and its server accepts all. Empty without `password`. */
  readonly passwords: readonly string[];
  /** The paths, if replication is encrypted. The certificate is its own authority, and names no node. */
  readonly tls: { readonly certificate: string; readonly key: string } | undefined;
}

/** Undefined without the parameter `credentials`. */
export function readCredentials({ credentials: directory, tls }: AgentCall['parameters']): Credentials | undefined {
  if (!directory) return undefined;
  const { certificate, key } = credentialFiles;
  const password = readIfPresent(`${directory}/${credentialFiles.password}`)?.trim() || undefined;
  return {
    directory,
    password,
    passwords:
      password === undefined ? [] : (readIfPresent(`${directory}/${rotationFile}`)?.match(/.+/gu) ?? [password]),
    tls: isTrue(tls) ? { certificate: `${directory}/${certificate}`, key: `${directory}/${key}` } : undefined,
  };
}

export const missingCredentials = ({ directory }: Pick<Credentials, 'directory'>): string =>
  `the credentials in ${directory} are missing, and this node has not copied them from another; see "systole status"`;
