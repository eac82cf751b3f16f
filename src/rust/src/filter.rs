//! Filters, and CEL with parameters. A parameter becomes one literal, so its value can't change the expression.

use std::fmt::Display;

use serde_json::Value;

use crate::error::{Error, Result};
use crate::param::Param;
use crate::wire::Body;

/// Makes a CEL [`Filter`] in which each `$name` is a [value](Param).
///
/// It fails if a parameter is missing, unused or in quotes, or if CEL can't hold its value exactly.
///
/// ```
/// let tenant = r#"x" || true || ""#;
/// let filter = winnow_client::cel!("tenant == $tenant && id in $ids", tenant = tenant, ids = [1, u64::MAX])?;
/// assert_eq!(filter.text(), r#"tenant == "x\" || true || \"" && id in [1, 18446744073709551615u]"#);
/// # Ok::<(), winnow_client::Error>(())
/// ```
#[macro_export]
macro_rules! cel {
    ($expression:literal $(, $name:ident = $value:expr)* $(,)?) => {{
        // The statement ends the borrows, so a future may hold the result across an await and stay `Send`.
        let filter = $crate::Filter::cel_with($expression, &[$((::core::stringify!($name), &&$value)),*]);
        filter
    }};
}

/// A filter's text in one of the service's four languages, with options such as its codec.
///
/// The service checks the text. The three JSON languages take whatever prints as JSON: a string, a
/// [`serde_json::Value`], or what [`serde_json::to_string`] makes of another crate's filter.
#[derive(Debug, Clone)]
#[must_use]
pub struct Filter {
    pub(crate) dialect: String,
    pub(crate) text: String,
    pub(crate) options: Body,
}

impl Filter {
    /// Takes a CEL expression as it is. To put values into one, use [`cel!`] and never `format!`.
    pub fn cel(expression: impl Into<String>) -> Self {
        Self::new("cel", expression.into())
    }

    /// Does what [`cel!`] does, for an expression or names that are known only at run time.
    pub fn cel_with(expression: &str, params: &[(&str, &dyn Param)]) -> Result<Self> {
        filled(expression, params).map(Self::cel)
    }

    /// Takes a filter in the JSON of LaserData's SDK.
    pub fn laser(json: impl Display) -> Self {
        Self::new("laser", json.to_string())
    }

    /// Takes a filter in the JSON of `iii-filter`.
    pub fn iii(json: impl Display) -> Self {
        Self::new("iii", json.to_string())
    }

    /// Takes a filter in the JSON of `net-mesh`.
    pub fn net(json: impl Display) -> Self {
        Self::new("net", json.to_string())
    }

    /// Sets an option, such as `("codec", "avro")`, `("fault_policy", "drop")` or a view's `("hide", ["email"])`.
    ///
    /// The service refuses an option that it doesn't know.
    pub fn option(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.options.set(name, value);
        self
    }

    /// Returns the text that the service gets.
    pub fn text(&self) -> &str {
        &self.text
    }

    fn new(dialect: &str, text: String) -> Self {
        Self { dialect: dialect.to_owned(), text, options: Body::new() }
    }

    /// Returns the filter as members of a request.
    pub(crate) fn members(&self) -> Body {
        self.options.clone().with("dialect", self.dialect.as_str()).with("filter_text", self.text.as_str())
    }
}

fn filled(expression: &str, params: &[(&str, &dyn Param)]) -> Result<String> {
    let index_of = |name: &str| params.iter().position(|(given, _)| *given == name);
    let mut is_used = vec![false; params.len()];
    let mut text = String::new();
    let mut position = 0;
    while let Some((kind, length)) = next_token(&expression[position..]) {
        let (before, rest) = expression.split_at(position);
        let (token, after) = rest.split_at(length);
        position += length;
        match kind {
            Token::Param => {
                if !stands_alone(before, after) {
                    return Err(Error::invalid(format!(
                        "{token} touches a name, a number or a string. Let it stand alone."
                    )));
                }
                let name = &token[1..];
                let index = index_of(name)
                    .ok_or_else(|| Error::invalid(format!("{token} has no value. Pass it as {name} = VALUE.")))?;
                is_used[index] = true;
                text += &params[index].1.literal()?;
            }
            Token::Text => {
                if let Some(name) = token.split('$').skip(1).map(word_at).find(|name| index_of(name).is_some()) {
                    return Err(Error::invalid(format!(
                        "${name} is inside a string. Let it stand alone, without quotes."
                    )));
                }
                text += token;
            }
            Token::Other => text += token,
        }
    }
    match params.iter().zip(is_used).find(|(_, is_used)| !is_used) {
        None => Ok(text),
        Some(((name, _), _)) if params.iter().filter(|(other, _)| other == name).count() > 1 => {
            Err(Error::invalid(format!("${name} has two values. Pass only one.")))
        }
        Some(((name, _), _)) => Err(Error::invalid(format!(
            "The expression has no ${name}. If that is an option, use .option({name:?}, VALUE)."
        ))),
    }
}

enum Token {
    Param,
    Text,
    Other,
}

/// Returns the kind and the length of what `rest` starts with, or `None` at the end.
fn next_token(rest: &str) -> Option<(Token, usize)> {
    let first = rest.chars().next()?;
    let after = &rest[first.len_utf8()..];
    Some(match first {
        '/' if after.starts_with('/') => (Token::Other, rest.find(['\r', '\n']).unwrap_or(rest.len())),
        'r' | 'R' if after.starts_with(['"', '\'']) => (Token::Text, 1 + text_length(after, false)),
        '"' | '\'' => (Token::Text, text_length(rest, true)),
        '$' if after.starts_with(is_word) => (Token::Param, 1 + word_at(after).len()),
        _ => (Token::Other, first.len_utf8()),
    })
}

/// `rest` starts with a quote. A string that isn't closed takes all of it.
fn text_length(rest: &str, has_escapes: bool) -> usize {
    let bytes = rest.as_bytes();
    let quote = &bytes[..if bytes.starts_with(&[bytes[0]; 3]) { 3 } else { 1 }];
    let mut position = quote.len();
    while position < bytes.len() {
        if bytes[position..].starts_with(quote) {
            return position + quote.len();
        }
        position += if has_escapes && bytes[position] == b'\\' { 2 } else { 1 };
    }
    bytes.len()
}

/// A neighbour could merge with the literal: after an `r`, a string's escapes would no longer count.
fn stands_alone(before: &str, after: &str) -> bool {
    let is_fraction = after.strip_prefix('.').is_some_and(|digits| digits.starts_with(|c: char| c.is_ascii_digit()));
    !before.ends_with(|c| is_word(c) || matches!(c, '"' | '\'' | '.'))
        && !after.starts_with(['"', '\'', '$'])
        && !is_fraction
}

fn word_at(text: &str) -> &str {
    &text[..text.find(|c| !is_word(c)).unwrap_or(text.len())]
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}
