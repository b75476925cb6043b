/** Entry point of the built `systole` and `crm`. It is placed next to the shell's chunks. */
import { firstPiece, Loader } from './load.ts';

new Loader(import.meta.dirname).require(firstPiece);
