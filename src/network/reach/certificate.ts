// The TLS certificate for secure WebSockets, read from files or self-signed. Only firewalls look at it: peers
// rely on libp2p's own encryption, which proves whom they reached.
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { UserError } from '../../base/user-error.js'
import { messageOf } from '../errors.js'

/** PEM strings, as Node's servers expect them. */
export interface Certificate {
  readonly cert: string
  readonly key: string
}

/**
 * Paths of PEM files: the certificate chain, starting with this machine's own certificate, and its private
 * key.
 */
export interface CertificateFiles {
  readonly cert: string
  readonly key: string
}

const YEAR_MS = 365 * 24 * 3600 * 1000
/** Allows for clocks that are behind. */
const DAY_MS = 24 * 3600 * 1000

const CHECK_MS = 10 * 60 * 1000

/**
 * Reads a certificate.
 * @throws UserError if the files cannot be read, do not belong together, or have expired
 */
export async function readCertificate(files: CertificateFiles, nowMs: number): Promise<Certificate> {
  const [cert, key] = await Promise.all([readPem(files.cert), readPem(files.key)])
  const parsed = attempt(files.cert, 'certificate', () => new X509Certificate(cert))
  const privateKey = attempt(files.key, 'private key', () => createPrivateKey(key))
  if (!parsed.checkPrivateKey(privateKey)) {
    throw unusable(`${files.key} is not the key of the certificate in ${files.cert}`)
  }
  if (Date.parse(parsed.validTo) < nowMs) {
    throw unusable(`the certificate in ${files.cert} expired on ${parsed.validTo}`)
  }
  return { cert, key }
}

/** Creates a self-signed certificate, which is enough for peers. */
export async function makeCertificate(nowMs: number): Promise<Certificate> {
  await import('reflect-metadata')
  // Once bundled, a CommonJS package has only a default export.
  const { PemConverter, X509CertificateGenerator } = (await import('@peculiar/x509')).default
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
  const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])
  const certificate = await X509CertificateGenerator.createSelfSigned(
    {
      // Serial numbers must be positive.
      serialNumber: `01${randomBytes(8).toString('hex')}`,
      name: 'CN=skein',
      notBefore: new Date(nowMs - DAY_MS),
      notAfter: new Date(nowMs + 10 * YEAR_MS),
      signingAlgorithm: algorithm,
      keys,
    },
    // Passed explicitly, because another library in this process may have changed the default.
    crypto,
  )
  const pkcs8 = await crypto.subtle.exportKey('pkcs8', keys.privateKey)
  return { cert: certificate.toString('pem'), key: PemConverter.encode(pkcs8, 'PRIVATE KEY') }
}

/**
 * Checks regularly whether the files contain a new certificate. Certificates are renewed every few weeks, and
 * a relay may run for longer.
 */
export class CertificateWatch {
  #latest: string | null = null
  #timer: NodeJS.Timeout | undefined

  constructor(
    private readonly files: CertificateFiles,
    private readonly renewed: (certificate: Certificate) => void,
    private readonly log: (message: string) => void,
  ) {}

  start(): void {
    void this.check()
    this.#timer = setInterval(() => void this.check(), CHECK_MS)
    this.#timer.unref()
  }

  /** If the files are being written right now, the next check reads them again. */
  async check(): Promise<void> {
    try {
      const certificate = await readCertificate(this.files, Date.now())
      if (this.#latest !== null && certificate.cert !== this.#latest) this.renewed(certificate)
      this.#latest = certificate.cert
    } catch (error) {
      this.log(messageOf(error))
    }
  }

  close(): void {
    clearInterval(this.#timer)
  }
}

async function readPem(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    throw unusable(`cannot read the certificate: ${messageOf(error)}`, error)
  }
}

function attempt<T>(path: string, what: string, parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    throw unusable(`${path} contains no valid ${what}: ${messageOf(error)}`, error)
  }
}

const unusable = (what: string, cause?: unknown): UserError =>
  new UserError(
    'config',
    `cannot listen for secure WebSockets: ${what}`,
    'give PEM files with --tls-certificate and --tls-key (fullchain.pem and privkey.pem of certbot), or leave both out: peers do not need a signed certificate',
    { cause },
  )
