/**
 * `image-registry.ts PORT NAME:TAG ARCHIVE`: a read-only container registry with one image, whose only layer is an uncompressed
 * tar archive. It prints a line when it is listening.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import process from 'node:process';

const [port = '', image = '', archive = ''] = process.argv.slice(2);
const [name, tag] = image.split(':');

const blob = (kind: string, content: Buffer) => ({
  content,
  descriptor: {
    mediaType: `application/vnd.oci.image.${kind}`,
    digest: `sha256:${createHash('sha256').update(content).digest('hex')}`,
    size: content.length,
  },
});
const json = (kind: string, value: object) => blob(`${kind}.v1+json`, Buffer.from(JSON.stringify(value)));

const layer = blob('layer.v1.tar', readFileSync(archive));
const config = json('config', {
  os: 'linux',
  architecture: process.arch === 'x64' ? 'amd64' : process.arch,
  config: { Env: ['PATH=/usr/sbin:/usr/bin:/sbin:/bin'] },
  rootfs: { type: 'layers', diff_ids: [layer.descriptor.digest] },
  history: [{ created_by: 'tar' }],
});
const manifest = json('manifest', { schemaVersion: 2, config: config.descriptor, layers: [layer.descriptor] });

const files = new Map([
  [`/v2/${name}/manifests/${tag}`, manifest],
  ...[config, layer].map((one) => [`/v2/${name}/blobs/${one.descriptor.digest}`, one] as const),
]);

createServer(({ url = '' }, response) => {
  const file = files.get(url);
  if (file === undefined) response.writeHead(url === '/v2/' ? 200 : 404).end();
  else response.writeHead(200, { 'content-type': file.descriptor.mediaType }).end(file.content);
}).listen(Number(port), () => process.stdout.write('listening\n'));
