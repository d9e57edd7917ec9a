import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants, existsSync, readFileSync, realpathSync } from 'node:fs';
import { chmod, rename, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

/** The least time between the starts of two reloads. It must leave most of a stopping backend's second of grace. */
const PAUSE_MS = 250;
const RETRY_MS = 1_000;
const RELOAD_LIMIT_MS = 10_000;
const KEY_VARIABLE = /^(CLUSTER|NETWORKDB)_KEY/;

/** A file that a proxy reads. One reload runs at a time, and a write or reload that fails is tried again. */
export class ProxyFile {
  /** What the file held at the start. */
  initialText;
  #path;
  #command;
  #wanted = '';
  /** What the proxy has, or '' if that is unknown. An earlier run may have ended between its write and its reload. */
  #loaded = '';
  /** @type {Promise<void> | null} */
  #working = null;
  #isClosed = false;

  /**
   * @param {string} path
   * @param {string[]} command - reloads the proxy; empty if that watches the file
   * @throws {Error} if the file cannot be read, or its folder cannot be written
   */
  constructor(path, command) {
    const exists = existsSync(path);
    this.initialText = exists ? readFileSync(path, 'utf8').trim() : '';
    this.#path = exists ? realpathSync(path) : path;
    this.#command = command;
    accessSync(dirname(this.#path), constants.W_OK);
  }

  /** @param {string} text */
  update(text) {
    this.#wanted = text;
    if (this.#hasWork()) this.#working ??= this.#work();
  }

  /** Finishes a running reload. The file stays, so the proxy goes on serving. */
  async close() {
    this.#isClosed = true;
    await this.#working;
  }

  #hasWork() {
    return !this.#isClosed && this.#wanted !== this.#loaded;
  }

  async #work() {
    while (this.#hasWork()) {
      const text = this.#wanted;
      this.#loaded = '';
      try {
        await this.#write(text);
        const pause = delay(PAUSE_MS);
        await this.#reload();
        this.#loaded = text;
        console.log(`updated ${this.#path}`);
        await pause;
      } catch (error) {
        console.error(`${error.message}; trying again`);
        await delay(RETRY_MS);
      }
    }
    this.#working = null;
  }

  /**
   * The proxy never sees half a file. The temporary one is hidden, so that `include folder/*` skips it.
   *
   * @param {string} text
   */
  async #write(text) {
    const temporary = join(dirname(this.#path), `.${basename(this.#path)}.${process.pid}.tmp`);
    const old = await stat(this.#path).catch(() => null);
    await writeFile(temporary, text);
    if (old !== null) await chmod(temporary, old.mode);
    await rename(temporary, this.#path);
  }

  async #reload() {
    const [name, ...args] = this.#command;
    if (name === undefined) return;
    const variables = Object.entries(process.env).filter(([key]) => !KEY_VARIABLE.test(key));
    const child = spawn(name, args, {
      env: Object.fromEntries(variables),
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    const limit = setTimeout(() => child.kill('SIGKILL'), RELOAD_LIMIT_MS);
    const [code, signal] = await once(child, 'exit').finally(() => clearTimeout(limit));
    if (child.killed) throw new Error(`${name} did not end within ${RELOAD_LIMIT_MS} ms`);
    if (code !== 0) throw new Error(`${name} ended with ${code ?? signal}`);
  }
}
