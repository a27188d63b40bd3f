//! Roles of people, access by label, and hidden fields.

use base::setting::settings;

settings! {
    /// Gives a role to groups and users.
    pub struct RoleBindingConfig {
        /// `viewer`, `responder`, `editor` or `admin`.
        role: String = String::new(),
        /// Groups that get the role; `*` stands for everybody who can sign in.
        groups: Vec<String> = Vec::new(),
        /// Single people who get the role: `oidc:SUBJECT`, `local:NAME`, `proxy:NAME` or `ldap:DN`.
        users: Vec<String> = Vec::new(),
        /// Tenants in which the role holds; `*` stands for all. An admin of `*` also administers the server.
        tenants: Vec<String> = vec!["fake".to_owned()],
        /// Dashboard folders and rule namespaces in which the role holds. Empty: all.
        folders: Vec<String> = Vec::new(),
        /// Selectors such as `{namespace="shop"}`. Only data that match one of them can be read. Empty: all data.
        selectors: Vec<String> = Vec::new(),
        /// Names of the rules in `trefoil.hidden_fields` that apply.
        hide: Vec<String> = Vec::new(),
    }
}

settings! {
    /// A rule that hides values in logs, metrics and traces.
    pub struct HiddenFieldsConfig {
        /// Names of labels, attributes and fields of log lines whose values are hidden.
        fields: Vec<String> = Vec::new(),
        /// Built-in kinds of values that are hidden in any text, such as `email`.
        values: Vec<String> = Vec::new(),
        /// Regular expressions whose matches are hidden in any text.
        patterns: Vec<String> = Vec::new(),
    }
}

settings! {
    /// Label-based access control by a gateway.
    pub struct LbacConfig {
        /// Restrict requests to the selectors in their header `X-Prom-Label-Policy`. Mimir's `label_access_control_enabled` means the same.
        enabled: bool = false,
    }
}
