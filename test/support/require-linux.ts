/** Import this first. On other systems it exits with one line, instead of failing later for lack of /proc. */
import process from 'node:process';

if (process.platform !== 'linux') {
  process.stderr.write("Systole's demo and tests need Linux: use a virtual machine, a container or WSL 2.\n");
  process.exit(1);
}
