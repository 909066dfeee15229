/**
 * The library for certificates and signing requests. It takes 0.1 s and 8 MB to load, so import this
 * file with `import defer`, and use it only within functions.
 */
import "reflect-metadata";
export * from "@peculiar/x509";
