//! Memory of intermediate results while the operators of a metric query are evaluated.

use super::series::StepSeries;
use base::{Lease, Result};
use std::cell::RefCell;

/// Extra bytes that an operator needs per input series to group the series by labels, on top of a result as large as its input.
pub const GROUPING_BYTES: u64 = 160;

/// Lease on the results that a query holds at the moment.
pub struct OperandMemory(RefCell<Lease>);

impl OperandMemory {
    /// Creates the memory of a query without results. `lease` grows with them.
    pub fn new(lease: Lease) -> Self {
        Self(RefCell::new(lease))
    }

    /// Runs `operator`, which evaluates its operands through nested calls of this method. Afterwards the
    /// memory of the operands is released and only the result stays leased. `bytes` returns the amount to
    /// lease for the result, including the memory of the operator that will consume it; see
    /// [`operand_bytes`].
    ///
    /// # Errors
    /// The error of `operator`; [`base::ErrorKind::Limit`] if the result does not fit into the memory of the query.
    pub fn evaluate<T>(
        &self,
        operator: impl FnOnce() -> Result<T>,
        bytes: impl FnOnce(&T) -> u64,
    ) -> Result<T> {
        let before = self.0.borrow().bytes();
        let result = operator()?;
        self.0.borrow_mut().resize(before + bytes(&result))?;
        Ok(result)
    }

    /// The lease on the results that remain.
    pub fn into_lease(self) -> Lease {
        self.0.into_inner()
    }

    /// Counts `bytes` of a result while it is computed.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if they do not fit into the memory of the query.
    pub fn reserve(&self, bytes: u64) -> Result<()> {
        self.0.borrow_mut().grow(bytes)
    }
}

/// Bytes to reserve for `series` and for the operator that consumes them. The operator builds a result of about the same size before its
/// input is dropped.
pub fn operand_bytes<V>(series: &[StepSeries<V>]) -> u64 {
    series.iter().map(|one| 2 * one.held_bytes() + GROUPING_BYTES).sum()
}
