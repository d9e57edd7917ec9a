import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { setTimeout as wait } from 'node:timers/promises';

/*
 * Draws docs/three-processes.svg: runs the README's example as three real processes, kills one, and
 * shows what each printed, at the time at which it printed it. After `npm run build`:
 *
 *   node scripts/record-readme.js
 */

const OUT = 'docs/three-processes.svg';
const PANES = [
  { name: 'a', startMs: 0 },
  { name: 'b', startMs: 1_500 },
  { name: 'c', startMs: 3_000 },
];
/** How long the third process runs after the other two have seen it. */
const TOGETHER_MS = 1_500;
const GIVE_UP_MS = 40_000;
/** How long the last frame stays before the animation loops. */
const STILL_MS = 4_000;

const WIDTH = 296;
const LINE = 19;
const ROWS = 6;

/** The first JavaScript block of the README. */
function example() {
  const code = /^```js\n([\s\S]*?)^```$/m.exec(readFileSync('README.md', 'utf8'))?.[1];
  if (code === undefined) throw new Error('README.md has no JavaScript example');
  return code;
}

/** Runs the processes and returns what each showed, with times. */
async function record() {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-record-'));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(resolve('.'), join(folder, 'node_modules', 'networkdb'));
  writeFileSync(join(folder, 'service.mjs'), example());
  const began = Date.now();
  const lines = PANES.map(() => []);
  const running = [];
  const show = (pane, text) => lines[pane].push({ atMs: Date.now() - began, text });
  try {
    for (const [pane, { startMs }] of PANES.entries()) {
      await wait(began + startMs - Date.now());
      show(pane, '$ node service.mjs');
      const child = spawn(process.execPath, ['service.mjs'], { cwd: folder });
      child.stdout.setEncoding('utf8').on('data', (text) => {
        for (const line of text.trimEnd().split('\n')) show(pane, line.trimEnd());
      });
      child.stderr.pipe(process.stderr);
      running.push(child);
    }
    const bothShow = async (start, times) => {
      const shows = (pane) =>
        lines[pane].filter(({ text }) => text.startsWith(start)).length >= times;
      while (!shows(0) || !shows(1)) {
        if (Date.now() - began > GIVE_UP_MS)
          throw new Error(`timed out waiting for a and b to print "${start}"`);
        await wait(20);
      }
    };
    await bothShow('create', 2);
    await wait(TOGETHER_MS);
    running[2].kill('SIGKILL');
    show(2, 'Killed');
    await bothShow('delete', 1);
    return lines;
  } finally {
    for (const child of running) child.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  }
}

const escape = (text) => text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');

/** Draws a line that appears at its recorded time. Viewers without animation show all lines. */
function drawLine({ atMs, text }, row, left, totalMs) {
  const at = Math.max(atMs / totalMs, 0.001).toFixed(4);
  const kind = text.startsWith('$') ? 'typed' : /^(delete|Killed)/.test(text) ? 'gone' : '';
  return (
    `<text x="${left + 12}" y="${52 + row * LINE}" class="${kind}">${escape(text)}` +
    `<animate attributeName="opacity" calcMode="discrete" values="0;1" keyTimes="0;${at}" ` +
    `dur="${totalMs}ms" repeatCount="indefinite"/></text>`
  );
}

function draw(recorded) {
  const last = Math.max(...recorded.flat().map(({ atMs }) => atMs));
  const totalMs = last + STILL_MS;
  const height = 48 + ROWS * LINE;
  const panes = recorded.map((lines, pane) => {
    const left = pane * (WIDTH + 8);
    const dots = [0, 1, 2].map((at) => `<circle cx="${left + 16 + at * 14}" cy="15" r="4"/>`);
    const shown = lines.slice(0, ROWS).map((line, row) => drawLine(line, row, left, totalMs));
    return `<rect x="${left}" width="${WIDTH}" height="${height}" rx="7"/>${dots.join('')}${shown.join('\n')}`;
  });
  const width = PANES.length * (WIDTH + 8) - 8;
  const style =
    'rect{fill:#1b1f27}circle{fill:#4a5261}text{font:13px ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace;fill:#d7dce5}.typed{fill:#8fd18b}.gone{fill:#ff9a8b}';
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" role="img" aria-label="Three processes share a table; one is killed, the others notice"><style>${style}</style>\n${panes.join('\n')}\n</svg>\n`;
}

const recorded = await record();
writeFileSync(OUT, draw(recorded));
for (const [pane, lines] of recorded.entries()) {
  for (const { atMs, text } of lines) console.log(`${PANES[pane].name} ${atMs} ms  ${text}`);
}
