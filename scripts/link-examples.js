// The examples import 'networkdb'. This makes that name resolve to the sources that were compiled beside them, so
// the demo and the tests need no build.
import {
  cpSync,
  existsSync,
  mkdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';

const examples = join('.test-dist', 'examples');
const installed = join(examples, 'node_modules', 'networkdb');
const [link, sources] = [join(installed, 'dist'), resolve('.test-dist', 'src')];
mkdirSync(installed, { recursive: true });
// Without a package of their own, the examples would belong to this one, and its name would mean dist/.
writeFileSync(join(examples, 'package.json'), '{ "type": "module" }\n');
cpSync('package.json', join(installed, 'package.json'));
if (!existsSync(link) || resolve(readlinkSync(link)) !== sources) {
  rmSync(link, { force: true });
  symlinkSync(sources, link, 'junction');
}
