import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Files of a certificate and its key. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/** A test certificate authority, created with openssl. */
export class Authority {
  readonly ca: string;
  readonly #folder: string;
  readonly #name: string;

  constructor(folder: string, name: string) {
    this.#folder = folder;
    this.#name = name;
    this.ca = join(folder, `${name}.pem`);
    const key = join(folder, `${name}.key`);
    openssl('req', '-x509', ...NEW_KEY, '-subj', `/CN=${name}`, '-keyout', key, '-out', this.ca);
  }

  /** The authority's own certificate. */
  get pem(): string {
    return readFileSync(this.ca, 'utf8');
  }

  /** Signs a certificate for 127.0.0.1. @param user - its common name */
  sign(user: string): CertificateFiles {
    const base = join(this.#folder, `${this.#name}-${user}`);
    const files = { cert: `${base}.pem`, key: `${base}.key` };
    const extensions = `${base}.ext`;
    writeFileSync(
      extensions,
      'subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth\n',
    );
    openssl('req', ...NEW_KEY, '-subj', `/CN=${user}`, '-keyout', files.key, '-out', `${base}.csr`);
    const signer = ['-CA', this.ca, '-CAkey', this.ca.replace('.pem', '.key'), '-CAcreateserial'];
    const request = ['-req', '-in', `${base}.csr`, '-extfile', extensions];
    openssl('x509', ...request, ...signer, '-out', files.cert);
    return files;
  }
}

function openssl(...args: string[]): void {
  execFileSync('openssl', args, { stdio: 'ignore' });
}

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
