/** Decompresses the members' replies to a cluster query, which `host/cluster-query/collector.ts` compresses. */
import { promisify } from 'node:util';
import { zstdDecompress } from 'node:zlib';
import type { Gathered, GatheredPart } from '@systole/api';
import type { Answer } from '@systole/crm';
import type { Part } from '@systole/node';

const decompress = promisify(zstdDecompress);

/** Maximum decompressed size of a reply, so that a peer cannot exhaust this node's memory. */
const partBytesMax = 64 * 1024 * 1024;

/** Members whose reply cannot be read are listed as missing. */
export async function unpackAnswers(answer: Answer): Promise<Answer> {
  if (!answer.ok) return answer;
  const { parts, missing } = answer.value as { readonly parts: readonly Part[]; readonly missing: readonly string[] };
  const read: GatheredPart[] = [];
  const lost = [...missing];
  for (const { node, body } of parts) {
    try {
      const bytes = await decompress(Buffer.from(body, 'base64'), { maxOutputLength: partBytesMax });
      read.push({ ...(JSON.parse(bytes.toString('utf8')) as GatheredPart), node });
    } catch {
      lost.push(node);
    }
  }
  return { ok: true, value: { parts: read, missing: lost.toSorted() } satisfies Gathered };
}
