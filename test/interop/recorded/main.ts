import { reportAll } from './report.ts';

/*
 * Runs every recorded vector through our code and prints the results. Exits with 1 if a difference is
 * not listed in `differences.ts`, or a listed one no longer occurs.
 */

const isVerbose = process.argv.includes('--verbose');
let failures = 0;
for (const { file, checked, equal, explained, unexplained, stale } of reportAll()) {
  const rest = `${explained.length} differ as listed, ${unexplained.length} unexplained`;
  console.log(`${file.padEnd(28)} ${checked} checked, ${equal} equal, ${rest}`);
  for (const { outcome, reason } of isVerbose ? explained : []) {
    console.log(`  ${outcome.name}: ${reason}`);
  }
  for (const { name, problems } of unexplained) console.log(`  ${name}: ${problems.join('; ')}`);
  for (const { vector } of stale) console.log(`  ${vector}: listed as different, but it is not`);
  failures += unexplained.length + stale.length;
}
process.exitCode = failures > 0 ? 1 : 0;
