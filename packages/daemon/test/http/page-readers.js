/**
 * Follows the status stream like `count` console pages, one of which never reads. On request, reports the last CIB
 * version that each has seen.
 */
import { request } from 'node:http';
import process from 'node:process';

const [socketPath, path, count] = process.argv.slice(2);
const known = Array.from({ length: Number(count) }, () => '');

for (const place of known.keys()) {
  request({ socketPath, path, agent: false }, (response) => {
    process.send({ opened: place });
    if (place === 0) return;
    response.setEncoding('utf8').on('data', (text) => {
      const versions = text.match(/"cibVersion":"[\d.]+"/g);
      if (versions !== null) known[place] = versions.at(-1);
    });
  })
    .on('error', () => undefined)
    .end();
}
process.on('message', () => process.send({ known }));
process.on('disconnect', () => process.exit());
