import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { setTimeout as wait } from 'node:timers/promises';

/*
 * Draws docs/two-terminals.svg: runs the manual's first call as two real processes, kills one, and
 * shows what each printed, at the time at which it printed it. After `npm run build`:
 *
 *   node scripts/record-first-call.js
 */

const PAGE = 'docs/start/first-call.md';
const OUT = 'docs/two-terminals.svg';
const PORTS = [3001, 3002];
const GIVE_UP_MS = 40_000;
/** How long the last frame stays. The animation begins with it, so that a visitor never meets empty terminals. */
const STILL_MS = 4_000;

const WIDTH = 400;
const LINE = 19;
/** The lines that get a colour, by their CSS class. */
const KINDS = { typed: /^\$/, gone: /^Killed/, second: /3002$/ };

/** The page's program that registers a service. */
function example() {
  const blocks = readFileSync(PAGE, 'utf8').matchAll(/^```js\n([\s\S]*?)^```$/gm);
  const code = [...blocks].find(([block]) => block.includes('.register('))?.[1];
  if (code === undefined) throw new Error(`${PAGE} registers no service`);
  return code;
}

/** Runs the processes and returns what each showed, with times. */
async function record() {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-record-'));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(resolve('.'), join(folder, 'node_modules', 'networkdb'));
  writeFileSync(join(folder, 'service.mjs'), example());
  const began = Date.now();
  const lines = PORTS.map(() => []);
  const running = [];
  const show = (pane, text) => lines[pane].push({ atMs: Date.now() - began, text });
  /** Waits until a pane has shown this many further lines. */
  const shows = async (pane, count) => {
    const wanted = lines[pane].length + count;
    while (lines[pane].length < wanted) {
      if (Date.now() - began > GIVE_UP_MS) throw new Error(`${PORTS[pane]} prints no answers`);
      await wait(20);
    }
  };
  try {
    for (const [pane, port] of PORTS.entries()) {
      show(pane, `$ node service.mjs ${port}`);
      const child = spawn(process.execPath, ['--no-warnings', 'service.mjs', port], {
        cwd: folder,
      });
      for (const stream of [child.stdout, child.stderr]) {
        stream.setEncoding('utf8').on('data', (text) => {
          for (const line of text.trimEnd().split('\n')) show(pane, line.trimEnd());
        });
      }
      running.push(child);
      await shows(pane, 1);
    }
    await shows(1, 3);
    running[1].kill('SIGKILL');
    show(1, 'Killed');
    await shows(0, 3);
    return lines;
  } finally {
    for (const child of running) child.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  }
}

const escape = (text) => text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');

/** Draws a line that appears at its recorded time. Viewers without animation show all lines. */
function drawLine({ atMs, text }, row, left, totalMs) {
  const times = [0, STILL_MS, STILL_MS + atMs].map((ms) => (ms / totalMs).toFixed(4)).join(';');
  const kind = Object.keys(KINDS).find((name) => KINDS[name].test(text)) ?? '';
  return (
    `<text x="${left + 12}" y="${52 + row * LINE}" class="${kind}">${escape(text)}` +
    `<animate attributeName="opacity" calcMode="discrete" values="1;0;1" keyTimes="${times}" ` +
    `dur="${totalMs}ms" repeatCount="indefinite"/></text>`
  );
}

function draw(recorded) {
  const last = Math.max(...recorded.flat().map(({ atMs }) => atMs));
  const totalMs = last + STILL_MS;
  const height = 48 + Math.max(...recorded.map((lines) => lines.length)) * LINE;
  const panes = recorded.map((lines, pane) => {
    const left = pane * (WIDTH + 8);
    const dots = [0, 1, 2].map((at) => `<circle cx="${left + 16 + at * 14}" cy="15" r="4"/>`);
    const shown = lines.map((line, row) => drawLine(line, row, left, totalMs));
    return `<rect x="${left}" width="${WIDTH}" height="${height}" rx="7"/>${dots.join('')}${shown.join('\n')}`;
  });
  const width = PORTS.length * (WIDTH + 8) - 8;
  const style =
    'rect{fill:#1b1f27}circle{fill:#4a5261}text{font:13px ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace;fill:#d7dce5}.typed{fill:#8fd18b}.second{fill:#8ab8ff}.gone{fill:#ff9a8b}';
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" role="img" aria-label="Two processes answer in turn; one is killed, and the other answers every call"><style>${style}</style>\n${panes.join('\n')}\n</svg>\n`;
}

const recorded = await record();
writeFileSync(OUT, draw(recorded));
for (const [pane, lines] of recorded.entries()) {
  for (const { atMs, text } of lines) console.log(`${PORTS[pane]} ${atMs} ms  ${text}`);
}
