/** Descriptions of trust bundles and certificates of pods; `descriptions.ts` explains the format. */
export const certificateDescriptions = `
certificates.v1.ClusterTrustBundle CA certificates that all pods can mount with a projected volume.
certificates.v1.ClusterTrustBundleSpec The certificates and their signer.
 signerName Signer that the certificates belong to, if any. The bundle's name starts with it, with ":" for "/", and writers need the verb attest on it. Immutable.
 trustBundle CA certificates in PEM, without headers and duplicates. At most 1 MiB.
certificates.v1.PodCertificateRequest A kubelet's request to a signer for the certificate of a pod.
certificates.v1.PodCertificateRequestSpec The pod, its public key and the signer. Immutable.
 signerName Signer that is to issue the certificate, such as example.com/mesh.
 podName Name of the pod.
 podUID UID of the pod.
 serviceAccountName Name of the pod's service account.
 serviceAccountUID UID of the pod's service account.
 nodeName Name of the pod's node.
 nodeUID UID of the pod's node.
 maxExpirationSeconds Longest lifetime of the certificate, from one hour to 91 days (one day for signers of kubernetes.io). Default: 86400.
 stubPKCS10Request PKCS#10 request in DER that carries the public key: RSA of 3072 or 4096 bits, ECDSA with P-256, P-384 or P-521, or Ed25519.
 unverifiedUserAnnotations The userAnnotations of the pod's volume, for the signer to check.
certificates.v1.PodCertificateRequestStatus The signer's decision, which is written once.
 conditions One of Issued, Denied and Failed.
 certificateChain The issued certificate, then its intermediate CAs, in PEM.
 notBefore Start of the certificate's validity.
 beginRefreshAt Time at which the kubelet starts to request the next certificate.
 notAfter End of the certificate's validity.
`;
