// Exits with a clear message on a Node.js that is too old. Import it before anything that needs a recent one.
import process from 'node:process';

if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(`Systole requires Node.js 26 or later, but this is ${process.version}.\n`);
  process.exit(1);
}
