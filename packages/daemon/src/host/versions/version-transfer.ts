/**
 * Copies the archive of a version from another member, in cluster queries. The parts are small and sequential, so they cannot delay other
 * messages. They have their own encryption, because messages are recorded for support reports.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Gathered, VersionPart, VersionPartRequest } from '@systole/api';
import type { Answer } from '@systole/crm';
import { ignoreCodes } from '@systole/kernel';
import {
  archiveBytes,
  archiveDirectory,
  deleteArchive,
  storeArchive,
  versionOf,
} from '@systole/machine/versions/archives';
import type { NodeRequest } from '@systole/node';
import { treeLimits } from '@systole/services/versions/file-tree';
import { unpackAnswers } from '../answers/unpack-answers.ts';

const partBytes = 64 * 1024;
/** Base64 and the metadata make an archive of incompressible files somewhat larger than they are. */
const archiveBytesMax = 2 * treeLimits.bytes;
const [cipher, nonceBytes, tagBytes] = ['aes-256-gcm', 12, 16] as const;

export interface TransferParts {
  readonly self: string;
  readonly state: string;
  /** The first one encrypts. */
  readonly keys: () => Promise<readonly { readonly id: number; readonly secret: Uint8Array }[]>;
  readonly request: (request: NodeRequest) => Promise<Answer>;
  /** @throws Error if this node would refuse these files of a service. */
  readonly rehearse: (service: string, version: string) => Promise<unknown>;
}

export class VersionTransfer {
  readonly #parts: TransferParts;
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: TransferParts) {
    this.#parts = parts;
  }

  /** Undefined if this member does not have the version, or another one was asked. */
  async reply({ version, node, offset = 0, rehearsalFor }: VersionPartRequest): Promise<VersionPart | undefined> {
    const { self, state, keys } = this.#parts;
    if (rehearsalFor !== undefined) return await this.#rehearse(rehearsalFor, version);
    if ((node ?? self) !== self) return undefined;
    await using file = await open(join(archiveDirectory(state), version)).catch(ignoreCodes('ENOENT'));
    if (file === undefined) return undefined;
    const [{ size: bytes }, [key]] = [await file.stat(), await keys()];
    if (node === undefined || key === undefined) return { bytes };
    const { buffer, bytesRead } = await file.read(Buffer.alloc(partBytes), 0, partBytes, offset);
    const nonce = randomBytes(nonceBytes);
    const sealing = createCipheriv(cipher, key.secret, nonce);
    const data = Buffer.concat([
      nonce,
      sealing.update(buffer.subarray(0, bytesRead)),
      sealing.final(),
      sealing.getAuthTag(),
    ]);
    return { bytes, sealed: { keyId: key.id, data: data.toString('base64') } };
  }

  /** Resolves once the archive is on this node's disk. @throws Error if no online member can supply it. */
  async fetch(version: string): Promise<void> {
    if ((await archiveBytes(this.#parts.state, version)) !== undefined) return;
    const copying = this.#last.then(() => this.#copy(version));
    this.#last = Promise.allSettled([copying]);
    await copying;
  }

  /** For a dry run. The members that are missing from the result have not responded in time. */
  async rehearseEverywhere(service: string, version: string): Promise<Gathered['parts']> {
    return (await this.#ask({ version, rehearsalFor: service })).filter(({ versionPart }) => versionPart !== undefined);
  }

  async #rehearse(service: string, version: string): Promise<VersionPart> {
    const { state, rehearse } = this.#parts;
    const wasStored = (await archiveBytes(state, version)) !== undefined;
    await this.fetch(version);
    try {
      await rehearse(service, version);
      return { bytes: 0 };
    } catch (error) {
      return { bytes: 0, objection: (error as Error).message };
    } finally {
      if (!wasStored) await deleteArchive(state, version);
    }
  }

  async #copy(version: string): Promise<void> {
    const holders = (await this.#ask({ version })).filter(({ versionPart }) => versionPart !== undefined);
    for (const { node, versionPart } of holders) {
      const bytes = await this.#download(version, node, Math.min(versionPart?.bytes ?? 0, archiveBytesMax));
      if (bytes !== undefined && versionOf(bytes) === version) return await storeArchive(this.#parts.state, bytes);
    }
    throw new Error(`no online node could supply version ${version}`);
  }

  async #download(version: string, node: string, bytes: number): Promise<Buffer | undefined> {
    const parts: Buffer[] = [];
    const keys = await this.#parts.keys();
    for (let offset = 0; offset < bytes; offset += partBytes) {
      const { sealed } =
        (await this.#ask({ version, node, offset })).find((one) => one.node === node)?.versionPart ?? {};
      const key = keys.find(({ id }) => id === sealed?.keyId);
      if (sealed === undefined || key === undefined) return undefined;
      const data = Buffer.from(sealed.data, 'base64');
      const opening = createDecipheriv(cipher, key.secret, data.subarray(0, nonceBytes)).setAuthTag(
        data.subarray(-tagBytes),
      );
      parts.push(opening.update(data.subarray(nonceBytes, -tagBytes)), opening.final());
    }
    return Buffer.concat(parts);
  }

  async #ask(request: VersionPartRequest): Promise<Gathered['parts']> {
    const answer = await unpackAnswers(
      await this.#parts.request({ type: 'gather', question: { what: 'version', request } }),
    );
    if (!answer.ok) throw new Error(answer.message);
    return (answer.value as Gathered).parts;
  }
}
