//! Sets up TLS, and tells the failures that a retry can't fix.
//!
//! A connection that merely ends during the handshake isn't one of them: a balancer does that while the service
//! restarts.

use std::sync::Arc;
use std::{fmt, io};

use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{AlertDescription, CertificateError, ClientConfig, InconsistentKeys, InvalidMessage, RootCertStore};
use rustls_platform_verifier::BuilderVerifierExt;

use crate::error::{Error, Result};

/// All of it is PEM.
#[derive(Default)]
pub(crate) struct TlsOptions {
    pub(crate) ca: Option<Vec<u8>>,
    /// A chain of certificates, and its key.
    pub(crate) identity: Option<(Vec<u8>, Vec<u8>)>,
}

impl TlsOptions {
    pub(crate) fn config(&self, is_https: bool) -> Result<ClientConfig> {
        if !is_https && (self.ca.is_some() || self.identity.is_some()) {
            return Err(Error::invalid("A certificate has no effect with http://. Write https:// in the address."));
        }
        // The program's own choice of cryptography comes first. This crate never makes that choice for it.
        #[allow(deprecated, reason = "ring has no post-quantum key exchange, but builds in seconds")]
        let provider = CryptoProvider::get_default().cloned().unwrap_or_else(|| Arc::new(ring::default_provider()));
        let builder = ClientConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .map_err(unusable("The program's provider of cryptography"))?;
        let mut roots = RootCertStore::empty();
        if let Some(pem) = &self.ca {
            for certificate in certificates_in(pem, "ca_pem")? {
                roots.add(certificate).map_err(unusable("ca_pem"))?;
            }
        }
        // Plain HTTP must work in a container that has no certificates.
        let builder = if is_https && roots.is_empty() {
            builder.with_platform_verifier().map_err(unusable("Without ca_pem, the system's list of issuers"))?
        } else {
            builder.with_root_certificates(roots)
        };
        let Some((chain, key)) = &self.identity else { return Ok(builder.with_no_client_auth()) };
        // The parser's message may quote the key.
        let key = PrivateKeyDer::from_pem_slice(key)
            .map_err(|_| Error::invalid("identity_pem has no key. Pass a PEM file's content, without a passphrase."))?;
        let key = provider.key_provider.load_private_key(key).map_err(unusable("identity_pem"))?;
        let identity = CertifiedKey::new(certificates_in(chain, "identity_pem")?, key);
        // Only the server judges the certificate. rustls can't read one of version 1, as `openssl x509 -req` makes.
        if identity.keys_match() == Err(InconsistentKeys::KeyMismatch.into()) {
            return Err(Error::invalid("The key in identity_pem isn't that of the first certificate. Pass its own."));
        }
        Ok(builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity))))
    }
}

fn certificates_in(pem: &[u8], option: &str) -> Result<Vec<CertificateDer<'static>>> {
    match CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>() {
        Ok(certificates) if !certificates.is_empty() => Ok(certificates),
        _ => Err(Error::invalid(format!("{option} has no certificate. Pass a PEM file's content, not its name."))),
    }
}

fn unusable<E: fmt::Display>(what: &str) -> impl FnOnce(E) -> Error {
    move |error| Error::invalid(format!("{what} can't be used: {error}"))
}

/// Returns the rest of a sentence that starts with the server's name, or `None` if a retry may succeed.
pub(crate) fn lasting_trouble(error: &(dyn std::error::Error + 'static)) -> Option<&'static str> {
    use AlertDescription as Alert;
    use rustls::Error::{AlertReceived, InvalidCertificate, PeerIncompatible};

    Some(match tls_error_in(error)? {
        rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            "doesn't answer in TLS. Check the port, or write http:// instead of https://."
        }
        InvalidCertificate(trouble) => certificate_trouble(trouble),
        AlertReceived(
            Alert::CertificateRequired
            | Alert::BadCertificate
            | Alert::UnsupportedCertificate
            | Alert::CertificateExpired
            | Alert::CertificateRevoked
            | Alert::CertificateUnknown
            | Alert::UnknownCA
            | Alert::AccessDenied,
        ) => "wants a client certificate that it trusts. Pass one to identity_pem.",
        // With TLS 1.2, a server may say no more than this about a missing certificate.
        AlertReceived(Alert::HandshakeFailure) => {
            "wants a client certificate, or shares no cipher with this client. Pass one to identity_pem."
        }
        AlertReceived(Alert::ProtocolVersion) | PeerIncompatible(_) => {
            "shares no version of TLS with this client. Turn on TLS 1.2 or 1.3 there."
        }
        _ => return None,
    })
}

fn certificate_trouble(trouble: &CertificateError) -> &'static str {
    use CertificateError::*;

    match trouble {
        NotValidForName | NotValidForNameContext { .. } => {
            "has a certificate for another host. Use a host name that it lists as a subjectAltName."
        }
        Expired | ExpiredContext { .. } | NotValidYet | NotValidYetContext { .. } => {
            "has a certificate that has expired or isn't valid yet. Renew it, or correct this machine's clock."
        }
        // `openssl req -x509` makes such a certificate by default.
        Other(other) if format!("{other:?}").contains("CaUsedAsEndEntity") => {
            "uses an issuer's certificate as its own. Give it one with basicConstraints=CA:FALSE."
        }
        _ => "has a certificate that isn't trusted. Pass its issuer's certificate to ca_pem.",
    }
}

fn tls_error_in<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a rustls::Error> {
    // The `source` of an `io::Error` skips the error that it wraps.
    std::iter::successors(Some(error), |error| match error.downcast_ref::<io::Error>() {
        Some(error) => error.get_ref().map(|inner| inner as _),
        None => error.source(),
    })
    .find_map(|error| error.downcast_ref())
}
